package auth

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"sluice/conf"
)

// Defaults for names that are missing in a configuration that was not loaded from a file. There are none for
// numbers, because 0 is a valid value.
const (
	defaultTenantClaim      = "org_id"
	defaultPermissionsClaim = "permissions"
	defaultTenantHeader     = "X-Tenant-ID"
	maxLeeway               = 10 * time.Minute
)

var (
	defaultAlgorithms = []string{"RS256", "ES256", "EdDSA"}

	// acceptable has the asymmetric algorithms that can be configured.
	acceptable = append([]string{"ES256", "ES384", "EdDSA"}, rsaAlgorithms...)
)

// Options of [Compile].
type Options struct {
	// Previous is the verifier that this one replaces, or nil. If the issuers and the key store are the same,
	// its cached tokens are kept. Otherwise only its counters are.
	Previous *Verifier
	// Claims are the names of further claims that identities keep, sorted: see [Identity.Claim].
	Claims []string
	// AllClaims lets identities keep every claim: see [Identity.Claims].
	AllClaims bool
}

// settings is the part of conf.Auth that affects how tokens are verified. Cached tokens are kept across
// configurations whose settings are equal.
type settings struct {
	issuers    []conf.Issuer
	superAdmin string
	capacity   int
	claims     []string
	allClaims  bool
}

// trustedIssuer is one compiled conf.Issuer.
type trustedIssuer struct {
	name             string // iss; may have organization in it
	audience         string
	keys             string // URL of the key set, or of the discovery document
	algorithms       []string
	rsaAlgorithm     string // for RSA keys that name no algorithm
	tenantClaim      string
	tierClaim        string
	permissionClaims []string
	tenants          []string // for which it speaks; none: all
	rejectsBound     bool
	leeway           time.Duration
	checks           []jwt.ParserOption // for its claims, except for the time
	counter          *hitCounter
}

// Compile returns the verifier of a configuration, or an error that joins all faults in it. It starts nothing, and
// only tells keys the issuer of each key set. The key sets are fetched after [KeyStore.Use].
func Compile(a conf.Auth, keys *KeyStore, o Options) (*Verifier, error) {
	v := &Verifier{
		keys:        keys,
		settings:    settings{a.Issuers, a.SuperAdminPermission, a.CacheTokens, o.Claims, o.AllClaims},
		issuers:     map[string][]*trustedIssuer{},
		header:      http.CanonicalHeaderKey(cmp.Or(a.TenantHeader.Name, defaultTenantHeader)),
		trustHeader: a.TenantHeader.Trust == "trusted_proxies",
	}
	var faults []error
	fault := func(path, format string, args ...any) {
		faults = append(faults, fmt.Errorf("auth."+path+": "+format, args...))
	}
	if a.CacheTokens < 0 || a.CacheTokens > maxEntries {
		fault("cache_tokens", "%d is not between 0 and %d", a.CacheTokens, maxEntries)
	}
	for i, c := range a.Issuers {
		path := fmt.Sprintf("issuers[%d].", i)
		is := compileIssuer(c, func(key, format string, args ...any) { fault(path+key, format, args...) })
		for _, other := range v.issuers[is.name] {
			if other.audience == is.audience {
				fault(path+"issuer", "%q with audience %q is there twice", is.name, is.audience)
			}
		}
		v.issuers[is.name] = append(v.issuers[is.name], is)
		v.order = append(v.order, is)
		keys.issuers.Store([2]string{is.keys, is.name}, true)
		keys.lastIssuer.Store(is.keys, is.name)
	}
	if len(faults) > 0 {
		return nil, errors.Join(faults...)
	}
	v.reuse(o.Previous)
	return v, nil
}

// reuse takes the cache and the counters from prev as far as possible, and makes the others.
func (v *Verifier) reuse(prev *Verifier) {
	if prev != nil && prev.keys == v.keys && reflect.DeepEqual(prev.settings, v.settings) {
		v.cache = prev.cache
	} else {
		v.cache = newTokenCache(v.settings.capacity)
	}
	for _, is := range v.order {
		is.counter = new(hitCounter)
		if prev == nil {
			continue
		}
		for _, former := range prev.issuers[is.name] {
			if former.audience == is.audience {
				is.counter = former.counter
			}
		}
	}
}

func compileIssuer(c conf.Issuer, fault func(key, format string, args ...any)) *trustedIssuer {
	is := &trustedIssuer{
		name:             c.Issuer,
		audience:         c.Audience,
		keys:             c.JWKSURL,
		algorithms:       slices.Clone(c.Algorithms),
		tenantClaim:      cmp.Or(c.TenantClaim, defaultTenantClaim),
		tierClaim:        c.TierClaim,
		permissionClaims: c.PermissionsClaim,
		tenants:          c.Tenants,
		rejectsBound:     c.BoundTokens == "reject",
		leeway:           c.Leeway.Std(),
	}
	if is.name == "" {
		fault("issuer", "is missing")
	}
	if is.audience == "" {
		// Otherwise tokens for any other service of the issuer would be accepted.
		fault("audience", "is missing")
	}
	for _, tenant := range is.tenants {
		if !ValidTenant(tenant) {
			fault("tenants", "%q is not 1 to %d visible characters without quotes and separators", tenant, maxTenant)
		}
	}
	if is.keys == "" {
		is.keys = strings.TrimSuffix(strings.Replace(is.name, organization, "common", 1), "/") + discoveryPath
	}
	if err := checkKeysURL(is.keys); err != nil {
		fault("jwks_url", "%v", err)
	}
	if is.algorithms == nil {
		is.algorithms = slices.Clone(defaultAlgorithms)
	}
	for i, algorithm := range is.algorithms {
		is.algorithms[i] = canonicalAlgorithm(algorithm)
		if !slices.Contains(acceptable, is.algorithms[i]) {
			fault("algorithms", "%q is not accepted; one of %s is", algorithm, strings.Join(acceptable, ", "))
		}
	}
	is.rsaAlgorithm = defaultRSAAlgorithm(is.algorithms)
	if len(is.permissionClaims) == 0 {
		is.permissionClaims = []string{defaultPermissionsClaim}
	}
	if is.leeway < 0 || is.leeway > maxLeeway {
		fault("leeway", "%v is not between 0 and %v", is.leeway, maxLeeway)
	}
	// iat is not compared with the clock. RFC 7519 §4.1.6 asks for no such check, and it would refuse every new
	// token while this machine's clock is slow.
	is.checks = []jwt.ParserOption{jwt.WithLeeway(is.leeway), jwt.WithExpirationRequired()}
	return is
}

// defaultRSAAlgorithm returns the algorithm of RSA keys that name none: the only RSA algorithm in the list, or
// else RS256. A key is never used with two algorithms.
func defaultRSAAlgorithm(algorithms []string) string {
	unlisted := func(a string) bool { return !slices.Contains(algorithms, a) }
	if rsa := slices.DeleteFunc(slices.Clone(rsaAlgorithms), unlisted); len(rsa) == 1 {
		return rsa[0]
	}
	return "RS256"
}

func checkKeysURL(address string) error {
	u, err := url.Parse(address)
	if err != nil {
		return errors.New("is not a URL")
	}
	switch u.Scheme {
	case "https", "http":
		if u.Host == "" {
			return fmt.Errorf("%q has no host", u.Redacted())
		}
	case "file":
		local := u.Host == "" || u.Host == "localhost"
		if !local || u.Path == "" {
			return fmt.Errorf("%q is not file:///path", address)
		}
	default:
		return fmt.Errorf("%q is not a https, http or file URL", u.Redacted())
	}
	return nil
}

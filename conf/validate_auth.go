package conf

import (
	"net/netip"
	"slices"
	"strings"
)

// signatureAlgorithms are the asymmetric ones of RFC 7518 §3.1, RFC 8037 and RFC 9864.
var signatureAlgorithms = []string{"RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "EdDSA",
	"Ed25519"}

func (v *validator) auth() {
	a := &v.doc.Auth
	seen := map[[2]string]int{}
	for i := range a.Issuers {
		is := &a.Issuers[i]
		path := indexPath("auth.issuers", i)
		v.issuer(path, is)
		tokens := [2]string{is.Issuer, is.Audience}
		if first, ok := seen[tokens]; ok && is.Issuer != "" && is.Audience != "" {
			v.invalid(path+".issuer", is.Issuer, "is already "+indexPath("auth.issuers", first),
				"remove one of them, or name another audience")
			continue
		}
		seen[tokens] = i
	}
	if k := a.APIKeys; k != nil {
		v.headerName("auth.api_keys.header", k.Header)
		if strings.Trim(k.Prefix, letters+digits) != "" || len(k.Prefix) > 16 {
			v.invalid("auth.api_keys.prefix", k.Prefix, "is not a key prefix",
				"write up to 16 letters and digits, such as slc")
		}
		if strings.EqualFold(k.Header, "Authorization") {
			v.errorf("auth.api_keys.header", "remove the key: Authorization: Bearer carries API keys, too",
				"every token would be a second credential")
		}
		if strings.EqualFold(k.Header, a.TenantHeader.Name) {
			v.errorf("auth.api_keys.header", "give them different names", "the tenant header has the same name")
		}
	}
	v.headerName("auth.tenant_header.name", a.TenantHeader.Name)
	if strings.EqualFold(a.TenantHeader.Name, "Authorization") {
		v.errorf("auth.tenant_header.name", "write X-Tenant-ID", "the header carries credentials")
	}
	if a.TenantHeader.Trust == "trusted_proxies" &&
		!slices.ContainsFunc(v.doc.Listeners, func(l Listener) bool { return len(l.TrustedProxies) > 0 }) {
		v.warnf("auth.tenant_header.trust", "name networks in a listener's trusted_proxies",
			"no listener trusts a proxy, so no tenant header is believed")
	}
}

func (v *validator) issuer(path string, is *Issuer) {
	scheme, _, _ := strings.Cut(is.Issuer, ":") // RFC 7519 §4.1.1 allows any name, but only a URL leads to keys
	if is.JWKSURL == "" || scheme == "https" || scheme == "http" || strings.Contains(is.Issuer, "{tenantid}") {
		v.issuerURL(path+".issuer", ofOneOrganization(is.Issuer))
	}
	if strings.HasPrefix(is.Issuer, "https://login.microsoftonline.com/common/") ||
		strings.HasPrefix(is.Issuer, "https://login.microsoftonline.com/organizations/") {
		v.warnf(path+".issuer", "write https://login.microsoftonline.com/{tenantid}/v2.0 for all organizations",
			"Entra ID's iss claim has the id of an organization; no token will match")
	}
	keys := v.url(path+".jwks_url", is.JWKSURL, "https", "http", "file")
	v.withoutUser(path+".jwks_url", keys, "leave user and password out; keys are public")
	if keys != nil && keys.Scheme == "http" && !loopback(keys.Hostname()) {
		v.warnf(path+".jwks_url", "use https", "keys fetched without TLS can be replaced on the way")
	}
	for at, name := range v.texts(path+".algorithms", is.Algorithms) {
		v.algorithm(at, name)
	}
	v.unique(path+".algorithms", is.Algorithms, same)
}

func (v *validator) algorithm(path, name string) {
	hint := "write one of " + strings.Join(signatureAlgorithms, ", ")
	switch upper := strings.ToUpper(name); {
	case slices.Contains(signatureAlgorithms, name):
	case strings.HasPrefix(upper, "HS"):
		v.invalid(path, name, "is rejected: its key would let sluice, and whoever reads its configuration, issue tokens",
			"set your identity provider to RS256; if your service signs its own tokens, use an authorizer, "+
				`as in "Use your own login" in docs/guides/authorization.md`)
	case upper == "NONE":
		v.invalid(path, name, "is rejected: anybody could write a token without a signature", hint)
	default:
		if !v.expanded(path) {
			hint = DidYouMean(name, "algorithms", signatureAlgorithms)
		}
		v.errorf(path, hint, "unknown algorithm %s", v.quote(path, name))
	}
}

// Names reports whether tokens with this iss claim are of the issuer.
func (i *Issuer) Names(iss string) bool {
	if i.Issuer == iss {
		return true
	}
	before, after, all := strings.Cut(i.Issuer, "{tenantid}")
	return all && strings.HasPrefix(iss, before) && strings.HasSuffix(iss, after)
}

// ofOneOrganization returns an example of the issuers that one for all organizations of Entra ID stands for.
func ofOneOrganization(issuer string) string {
	return strings.Replace(issuer, "/{tenantid}/", "/id/", 1)
}

// issuerURL checks an OpenID Connect issuer (OpenID Connect Discovery 1.0 §3).
func (v *validator) issuerURL(path, issuer string) {
	u := v.url(path, issuer, "https", "http")
	v.withoutUser(path, u, "leave user and password out")
	switch {
	case u == nil:
	case u.RawQuery != "" || u.Fragment != "":
		v.invalid(path, issuer, "has a query or a fragment", "write the value of the tokens' iss claim")
	case strings.ContainsAny(u.Path, "{}"):
		v.invalid(path, issuer, "has a placeholder", "write the value of the tokens' iss claim")
	case u.Scheme == "http" && !loopback(u.Hostname()):
		v.warnf(path, "use https", "an issuer without TLS can be impersonated")
	case strings.HasSuffix(u.Hostname(), ".auth0.com") && u.Path == "":
		v.warnf(path, "add the slash: https://…auth0.com/",
			"Auth0's iss claim ends with a slash; without it no token will match")
	}
}

func loopback(host string) bool {
	addr, _ := netip.ParseAddr(host)
	return host == "localhost" || addr.IsLoopback()
}

// headerName checks the name of a header.
func (v *validator) headerName(path, name string) {
	if name != "" && !token(name) {
		v.keyErrorf(path, "write letters, digits and dashes, such as X-Tenant-ID",
			"%s is not a header name", v.quote(path, name))
	}
}

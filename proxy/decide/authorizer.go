package decide

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"sluice/internal/memory"
	"sluice/proxy/authz"
	"sluice/proxy/body"
	"sluice/proxy/inbound"
	"sluice/proxy/reject"
	"sluice/proxy/rewrite"
	"sluice/proxy/transform"
	"sluice/proxy/wire/coding"
	"sluice/proxy/wire/header"
	"sluice/telemetry"
)

// Authorizer is a compiled service that decides about requests.
type Authorizer struct {
	*authz.Authorizer
	affinity func(*rewrite.Request) uint64
	headers  *transform.FieldChanges // of its subrequests
	signIn   *transform.Template     // nil: none, or its response names the address
}

// consult lets the authorizer decide about each reading of the request. The headers and cookies are those of the first
// result, or of the one that denies.
func (d *Decision) consult(a *Authorizer, readings []inbound.Reading) *reject.Rejection {
	d.readConnection()
	head, who := d.Rewrite.Head, d.Caller
	about := authz.Request{
		Scheme: head.Origin.Scheme, Host: head.Origin.Host, Query: head.HTTP.URL.RawQuery,
		Client: head.Origin.Client.String(), Start: head.Start, Affinity: a.affinity(d.Rewrite),
	}
	if id := who.Identity; id.Authenticated() {
		about.Caller = &authz.Caller{
			Tenant: who.Tenant, Tier: who.Tier, Subject: id.Subject, Permissions: id.Permissions, Claims: id.Claims(),
		}
		if a.Cache != nil {
			about.CacheKey = d.cacheKey()
		}
	}
	if a.NamesCallers && a.Cache != nil {
		about.CacheKey = d.credentialKey(a)
	}
	if a.Body > 0 && body.Exists(head.HTTP) {
		content, rej := d.bodyFor(a)
		if rej != nil {
			return rej
		}
		about.Body = content
	}
	var first *authz.Result
	for _, r := range readings {
		about.Method, about.Path = r.Method, r.Path
		result := d.ask(a, &about)
		if result.Verdict != telemetry.Allowed {
			d.result = result
			return d.deny(a)
		}
		first = cmp.Or(first, result)
	}
	d.result = first
	return nil
}

// cacheKey returns the values that a cached result must have in common with the request: the route, every credential,
// and the identity that they prove now. Routes may share a name, so the route is known by its index.
func (d *Decision) cacheKey() []string {
	who, id := d.Caller, d.Caller.Identity
	key := []string{
		strconv.Itoa(d.route.index), who.Credential.Text, who.Login.GrantID(), d.Rewrite.ClientCertificate(),
		strings.Join(d.Rewrite.Head.Field("Authorization"), "\n"), id.Issuer, id.Subject, who.Tenant, who.Tier,
	}
	return append(key, id.Permissions...)
}

// credentialKey is cacheKey for an authorizer that names the caller. It is nil for a request without a credential, whose
// result is not cached.
func (d *Decision) credentialKey(a *Authorizer) []string {
	head := d.Rewrite.Head
	credentials := a.credentialsIn(head.HTTP.Header)
	if credentials == nil {
		return nil
	}
	return append(credentials, strconv.Itoa(d.route.index), head.Origin.Host, d.Rewrite.ClientCertificate())
}

// credentialsIn returns each credential in h after its place, for the places that the settings name.
func (a *Authorizer) credentialsIn(h http.Header) (credentials []string) {
	for _, place := range a.Credential {
		for _, value := range header.At(h, place) {
			if value != "" {
				credentials = append(credentials, place, value)
			}
		}
	}
	return credentials
}

// Presented returns all that the authorizer may have taken for a credential besides Authorization, and for the name of
// an account. Unless its settings name the places, a password may be in the query, the body or any field that it has
// got, and the account in the path. Both are nil if none was asked. d may be nil.
func (d *Decision) Presented() (credential, account []string) {
	if d == nil || d.result == nil {
		return nil, nil
	}
	a, head := d.route.authorizer, d.Rewrite.Head
	h := maps.Clone(head.HTTP.Header)
	delete(h, "Authorization")
	account = []string{a.Name, head.Origin.Host}
	if len(a.Credential) > 0 {
		return append(a.credentialsIn(h), h["Proxy-Authorization"]...), account
	}
	credential = []string{head.HTTP.URL.RawQuery}
	if a.Body > 0 {
		credential = append(credential, string(d.Body.Bytes()))
	}
	for _, name := range slices.Sorted(maps.Keys(h)) {
		if a.MayDecideBy(name) {
			credential = append(append(credential, name), h[name]...)
		}
	}
	return credential, append(account, head.Path)
}

// PresentedOnlyJWTs reports whether the authorizer has got a JWT in the places that its settings name, and the request
// has no other kind of credential, such as a second factor. d may be nil.
func (d *Decision) PresentedOnlyJWTs() bool {
	if d == nil || d.result == nil {
		return false
	}
	h := d.Rewrite.Head.HTTP.Header
	var named []string
	for _, place := range d.route.authorizer.Credential {
		named = append(named, header.At(h, place)...)
	}
	all := slices.Concat(named, d.Caller.Presented(), h["Proxy-Authorization"])
	isOther := func(value string) bool { return value != "" && !isJWT(value) }
	return slices.ContainsFunc(named, isJWT) && !slices.ContainsFunc(all, isOther)
}

// minSignatureBytes is the length of 128 bits in base64url. No algorithm of RFC 7518 has a shorter signature or tag.
const minSignatureBytes = 22

// beforeJWT matches the schemes that frameworks put before a token, also as a cookie encodes them.
var beforeJWT = regexp.MustCompile(`(?i)^(Bearer|JWT|Token)( |%20)`)

// isJWT reports whether value has the form of a signed or an encrypted JWT, alone or after a scheme. It allows nothing
// else beside the token, where a lenient authorizer could find a guess.
func isJWT(value string) bool {
	value = strings.Trim(value, `"`)
	value = value[len(beforeJWT.FindString(value)):]
	const alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_."
	dots := strings.Count(value, ".")
	signature := value[strings.LastIndexByte(value, '.')+1:]
	hasParts := (dots == 2 || dots == 4) && len(signature) >= minSignatureBytes
	return hasParts && strings.HasPrefix(value, "eyJ") && strings.Trim(value, alphabet) == ""
}

// bodyFor returns the whole body, because an authorizer must not decide about a part. OPA gets it decoded.
func (d *Decision) bodyFor(a *Authorizer) ([]byte, *reject.Rejection) {
	limit := int(a.Body)
	result, err := d.Body.ReadAll(limit)
	if err != nil {
		return nil, reject.UnreadBody(err)
	}
	if result != body.Complete || len(d.Body.Bytes()) > limit {
		return nil, reject.BodyOver("the authorizer's body", int64(limit))
	}
	if !a.IsOPA() {
		return d.Body.Bytes(), nil
	}
	decoded, err := d.Body.Decode(limit)
	encoding := d.Rewrite.Head.Field("Content-Encoding")
	switch {
	case err == memory.ErrShort:
		return nil, reject.Overload(err)
	case err != nil || len(decoded) > limit:
		detail := "The request body cannot be decompressed within " + reject.LimitText(int64(limit)) + "."
		return nil, &reject.Rejection{Code: reject.BodyTooLarge, Cause: coding.ErrTooLarge, Detail: detail}
	case decoded != nil:
		return decoded, nil
	case encoding != nil && !strings.EqualFold(header.Single(encoding), "identity"):
		const detail = "The Content-Encoding of the body cannot be read here."
		return nil, &reject.Rejection{Code: reject.MediaType, Detail: detail}
	}
	return d.Body.Bytes(), nil
}

// ask asks the authorizer about one reading of the request, and records that for the request trace.
func (d *Decision) ask(a *Authorizer, about *authz.Request) *authz.Result {
	r := d.Rewrite.Head.HTTP
	outcome := a.Check(r.Context(), about, func(h http.Header) {
		for name, values := range r.Header {
			if a.Sends(name) && !d.Hides(name) {
				h[name] = values
			}
		}
		a.Describe(h, about)
		d.Rewrite.DescribeCaller(h, a.headers)
	})
	t := &d.Trace
	t.Authorizer = a.Name
	t.Verdict, t.Status = outcome.Verdict, outcome.Status
	t.Cached = outcome.Cached
	t.Took += outcome.Took
	return outcome.Result
}

// deny returns the rejection for a request that the authorizer has not allowed, and sets Denial if the client gets
// another response in its place.
func (d *Decision) deny(a *Authorizer) *reject.Rejection {
	result := d.result
	cause := fmt.Errorf("the authorizer %s rejected the request", a.Name)
	if result.Cause != nil {
		cause = fmt.Errorf("the authorizer %s: %w", a.Name, result.Cause)
	}
	rej, own := reject.Because(reject.Denied, cause), result.Denial
	switch location := d.signInAddress(a, result); {
	case result.Verdict == telemetry.Failed && d.Rewrite.Head.HTTP.Context().Err() != nil:
		return reject.Because(reject.ClientGone, cause)
	case result.Verdict == telemetry.Failed:
		rej.Code, rej.Retry = reject.NoDecision, time.Second
	case location != "":
		own = &authz.Denial{Status: http.StatusFound, Header: http.Header{"Location": {location}}}
	case result.Unauthenticated && own == nil:
		rej.Code, rej.Detail = reject.Unauthenticated, "The route's authorizer asks for a credential."
		if result.Challenges != nil {
			d.ResponseHeader["Www-Authenticate"] = slices.Clone(result.Challenges)
		}
	}
	if own != nil {
		d.Denial = own
		for name, values := range own.Header {
			d.ResponseHeader[name] = slices.Clone(values)
		}
	}
	return rej
}

// signInAddress returns where the client of a rejected request can sign in, or "".
func (d *Decision) signInAddress(a *Authorizer, result *authz.Result) string {
	switch {
	case !result.Unauthenticated || a.SignIn == "":
		return ""
	case a.signIn == nil:
		return result.Location
	}
	location, ok := a.signIn.Expand(d.Rewrite.Values())
	if !ok {
		return ""
	}
	if !strings.Contains(strings.SplitN(a.SignIn, "?", 2)[0], "://") {
		location = transform.LocalPath(location)
	}
	return location
}

package caller

import (
	"maps"
	"net/http"
	"slices"
	"strings"

	"sluice/proxy/wire/header"
	"sluice/tenant/auth"
	"sluice/tenant/login"
)

// StripCredentials removes the credentials that are only for the gateway: API keys, wherever they are, its own cookies,
// and tokens in places for pages. The firewall, the logs and the service never see them. It may be called again.
func (x *Identification) StripCredentials() {
	x.stripImportedKeys()
	if x.rules.Logins != nil {
		x.stripOwnCookies()
	}
	if x.rules.keyPrefix != "" {
		x.stripKeys(x.rules.keyPrefix)
	}
	if x.rules.tokensInRequests {
		x.stripReferer()
	}
	if x.route != nil && x.route.Mode != Ignored {
		x.stripTokens(&x.route.locations)
	}
}

// stripImportedKeys removes imported keys from the two fields in which they count.
func (x *Identification) stripImportedKeys() {
	rules, h := x.rules, x.head.HTTP.Header
	if !rules.acceptsImportedKeys() || rules.Keys.Len() == 0 { // before they are loaded, none is known
		return
	}
	if rules.importedKeyIn(h) != "" {
		x.stripKey("Authorization", rules.keyPrefix)
	}
	if len(h[rules.keyHeader]) > 0 {
		x.stripKey(rules.keyHeader, rules.keyPrefix)
	}
}

// stripKeys removes the gateway's own API keys from path, header and query.
func (x *Identification) stripKeys(prefix string) {
	x.stripKeysOfPath(prefix)
	token := x.Credential.Text
	if x.Credential.Key {
		token = ""
	}
	for name, values := range x.head.HTTP.Header {
		for _, v := range values {
			if token != "" && strings.HasSuffix(v, token) {
				continue // a token, which is long and no API key
			}
			if auth.ContainsKey(v, prefix) {
				x.stripKey(name, prefix)
				break
			}
		}
	}
	if q := x.head.HTTP.URL.RawQuery; q != "" && auth.MayContainKey(q) {
		isKey := func(_, value string) bool { return auth.ContainsKey(value, prefix) }
		x.head.SetQuery(auth.WithoutPairs(q, '&', isKey))
	}
}

// stripKeysOfPath leaves only the public id of an API key in the path, which must keep its segments.
func (x *Identification) stripKeysOfPath(prefix string) {
	head := x.head
	path := auth.WithoutSecrets(head.Path, prefix)
	onlyWritten := head.WrittenPath != path && auth.ContainsKey(head.WrittenPath, prefix)
	if path != head.Path || onlyWritten {
		head.SetPath(path)
	}
}

// stripKey removes an API key from a field: only the key if the field may have other content, else the whole
// field.
func (x *Identification) stripKey(name, prefix string) {
	h := x.head.HTTP.Header
	if x.Credential.Text == "" {
		x.Credential = auth.Credential{Text: h[name][0], Key: true}
		x.hasStrayKey = name != "Authorization" && name != x.rules.keyHeader
	}
	switch name {
	case "Cookie":
		x.head.DropCookies(func(_, value string) bool { return auth.ContainsKey(value, prefix) })
	case "Sec-Websocket-Protocol":
		if word, token := auth.OfferedToken(h); auth.ContainsKey(token, prefix) {
			x.subprotocol, x.location = word, auth.LocationNone
			auth.WithoutOfferedToken(h)
			return
		}
		delete(h, name)
	default:
		delete(h, name)
	}
}

// stripReferer removes credentials from the Referer, because the page itself may have been requested with a token.
func (x *Identification) stripReferer() {
	page, query, found := strings.Cut(header.Single(x.head.Field("Referer")), "?")
	if !found {
		return
	}
	if public := x.rules.PublicQuery(query); public != query {
		x.head.SetField("Referer", []string{page + "?" + public})
	}
}

// stripTokens removes the tokens in the places that a route names.
func (x *Identification) stripTokens(at *auth.TokenLocations) {
	r := x.head.HTTP
	if x.location == auth.LocationSubprotocol {
		x.subprotocol, _ = auth.OfferedToken(r.Header)
		auth.WithoutOfferedToken(r.Header)
	}
	if q := r.URL.RawQuery; q != "" && len(at.Query) > 0 {
		x.head.SetQuery(auth.WithoutPairs(q, '&', func(name, _ string) bool { return slices.Contains(at.Query, name) }))
	}
	if len(at.Cookies) > 0 {
		x.head.DropCookies(func(name, _ string) bool { return slices.Contains(at.Cookies, name) })
	}
}

// stripOwnCookies removes the gateway's cookies, on every route.
func (x *Identification) stripOwnCookies() {
	lines := x.head.Field("Cookie")
	if slices.ContainsFunc(lines, func(line string) bool { return strings.Contains(line, "sluice-") }) {
		x.cookies = lines
		x.head.DropCookies(func(name, _ string) bool { return login.IsOwnCookie(name) })
	}
}

// withOwnCookies returns the request as it was before stripOwnCookies.
func (x *Identification) withOwnCookies() *http.Request {
	if x.cookies == nil {
		return x.head.HTTP
	}
	r := x.head.HTTP.WithContext(x.head.HTTP.Context())
	r.Header = maps.Clone(r.Header)
	r.Header["Cookie"] = x.cookies
	return r
}

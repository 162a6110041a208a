package issuer

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"time"
)

// ServeHTTP serves discovery, the key set, the authorization, logout and token endpoints. The token
// endpoint takes its parameters from the query or a form: tenant, tier, permissions (separated by commas or
// spaces), subject, audience, alg, ttl (such as 60s).
func (i *Issuer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	i.mux.ServeHTTP(w, r)
}

const jwksPath = ".well-known/jwks.json"

func (i *Issuer) route() {
	i.mux.HandleFunc("GET /"+jwksPath, i.serveJWKS)
	i.mux.HandleFunc("GET /.well-known/openid-configuration", i.serveDiscovery)
	i.mux.HandleFunc("GET /authorize", i.serveAuthorize)
	i.mux.HandleFunc("GET /logout", i.serveLogout)
	i.mux.HandleFunc("POST /token", i.serveToken)
	i.mux.HandleFunc("POST /oauth/token", i.serveToken) // Auth0's
}

func (i *Issuer) serveJWKS(w http.ResponseWriter, _ *http.Request) {
	if i.opts.MaxAge >= 0 {
		w.Header().Set("Cache-Control", fmt.Sprintf("public, max-age=%d", int(i.opts.MaxAge.Seconds())))
	}
	w.Header().Set("Content-Type", "application/json")
	w.Write(i.JWKS())
}

func (i *Issuer) serveDiscovery(w http.ResponseWriter, _ *http.Request) {
	algorithms := []string{}
	for _, key := range i.keys {
		algorithms = append(algorithms, key.Algorithm)
	}
	writeJSON(w, http.StatusOK, map[string]any{
		"issuer":                                i.opts.URL,
		"jwks_uri":                              i.JWKSURL(),
		"authorization_endpoint":                i.opts.URL + "authorize",
		"token_endpoint":                        i.opts.URL + "token",
		"end_session_endpoint":                  i.opts.URL + "logout",
		"response_types_supported":              []string{"token", "code"},
		"code_challenge_methods_supported":      []string{"S256"},
		"subject_types_supported":               []string{"public"},
		"id_token_signing_alg_values_supported": algorithms,
	})
}

func (i *Issuer) serveToken(w http.ResponseWriter, r *http.Request) {
	r.Body = http.MaxBytesReader(w, r.Body, 16<<10)
	if err := r.ParseForm(); err != nil {
		rejectRequest(w, "the form cannot be read")
		return
	}
	if r.Form.Get("grant_type") == "authorization_code" {
		i.redeem(w, r)
		return
	}
	c := Claims{
		Tenant:      r.Form.Get("tenant"),
		Tier:        r.Form.Get("tier"),
		Subject:     r.Form.Get("subject"),
		Algorithm:   r.Form.Get("alg"),
		Permissions: strings.FieldsFunc(r.Form.Get("permissions"), func(c rune) bool { return c == ',' || c == ' ' }),
	}
	if client := r.Form.Get("client_id"); client != "" && r.Form.Get("grant_type") == "client_credentials" {
		c.Subject = client + "@clients" // as Auth0 writes it
		c.Extra = map[string]any{"azp": client}
	}
	if audience := r.Form.Get("audience"); audience != "" {
		c.Audience = []string{audience, i.opts.URL + "userinfo"}
	}
	if text := r.Form.Get("ttl"); text != "" {
		ttl, err := time.ParseDuration(text)
		if err != nil || ttl == 0 {
			rejectRequest(w, "ttl must be a duration such as 60s")
			return
		}
		c.TTL = ttl
	}
	i.writeTokens(w, c, nil)
}

// writeTokens responds with an access token and, after a log-in, an ID token.
func (i *Issuer) writeTokens(w http.ResponseWriter, access Claims, identity *Claims) {
	body := struct {
		AccessToken string `json:"access_token"`
		IDToken     string `json:"id_token,omitempty"`
		TokenType   string `json:"token_type"`
		ExpiresIn   int    `json:"expires_in"` // seconds
	}{TokenType: "Bearer", ExpiresIn: int(access.ttl().Seconds())}
	var err error
	body.AccessToken, err = i.Token(access)
	if err == nil && identity != nil {
		body.IDToken, err = i.Token(*identity)
	}
	if err != nil {
		rejectRequest(w, err.Error())
		return
	}
	w.Header().Set("Cache-Control", "no-store") // RFC 6749 §5.1
	writeJSON(w, http.StatusOK, body)
}

// rejectRequest responds with an error of RFC 6749 §5.2.
func rejectRequest(w http.ResponseWriter, description string) {
	body := map[string]string{"error": "invalid_request", "error_description": description}
	writeJSON(w, http.StatusBadRequest, body)
}

func writeJSON(w http.ResponseWriter, status int, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	json.NewEncoder(w).Encode(body)
}

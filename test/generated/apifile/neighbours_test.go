package apifile

import (
	"crypto/ed25519"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"sluice/internal/must"
)

var (
	key    = ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	encode = base64.RawURLEncoding.EncodeToString
)

// startIssuer serves the keys of the scenario's issuer, and returns its token.
func startIssuer(t *testing.T, s scenario) (token string) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/keys" {
			fmt.Fprintf(w, `{"keys": [{"kty": "OKP", "crv": "Ed25519", "x": %q}]}`, encode(key.Public().(ed25519.PublicKey)))
			return
		}
		origin := "http://" + r.Host
		json.NewEncoder(w).Encode(map[string]string{"issuer": origin + s.issuerPath, "jwks_uri": origin + "/keys"})
	}))
	t.Cleanup(server.Close)
	s.claims["iss"] = server.URL + s.issuerPath
	signed := encode([]byte(`{"alg": "EdDSA"}`)) + "." + encode(must.Get(json.Marshal(s.claims)))
	return signed + "." + encode(ed25519.Sign(key, []byte(signed)))
}

var parameter = regexp.MustCompile(`\{[a-zA-Z_]\w*\}`)

// pathPattern returns the expression for a path of the document, or for one of its segments.
func pathPattern(path string) *regexp.Regexp {
	literals := parameter.Split(path, -1)
	for i, literal := range literals {
		literals[i] = regexp.QuoteMeta(literal)
	}
	return regexp.MustCompile("^" + strings.Join(literals, "[^/]+") + "$")
}

// startService serves the scenario like FastAPI. The first handler that matches runs, and names its
// index in the header Handler. Every response has the tenant that the service got.
func startService(t *testing.T, s scenario) (url string) {
	var patterns []*regexp.Regexp
	for _, o := range s.operations {
		patterns = append(patterns, pathPattern(o.path))
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if byInit := r.Header.Get("X-Request-ID") == ""; byInit && r.Header.Get("Authorization") != "" {
			t.Errorf("init has sent a credential to %s", r.URL)
		}
		w.Header().Set("Tenant", r.Header.Get("X-Tenant-ID"))
		path := r.URL.Path
		if !s.onlyInDocs {
			path = strings.TrimPrefix(path, s.root)
		}
		if path == "/openapi.json" {
			io.WriteString(w, s.document())
			return
		}
		status := http.StatusNotFound
		for i, o := range s.operations {
			if !patterns[i].MatchString(path) {
				continue
			}
			if o.method == r.Method {
				w.Header().Set("Handler", strconv.Itoa(i))
				return
			}
			status = http.StatusMethodNotAllowed
		}
		w.WriteHeader(status)
	}))
	t.Cleanup(server.Close)
	return server.URL
}

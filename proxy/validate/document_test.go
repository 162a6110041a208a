package validate

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"sluice/conf"
	"sluice/conf/conftest"
	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/waf/openapi"
)

func TestAPathIsFetchedFromTheInstances(t *testing.T) {
	// The server /api is a root path, unless the document is found only below it.
	mux := http.NewServeMux()
	for _, path := range []string{"/openapi.json", "/api/v1/openapi.json", "/shop/api/v1/openapi.json"} {
		mux.HandleFunc("items.internal"+path, func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprintf(w, `{"openapi": "3.1.0", "servers": [{"url": "/api"}], "paths": {"/at%s": {"get": {}}}}`, path)
		})
	}
	plain := httptest.NewServer(mux)
	t.Cleanup(plain.Close)
	secure := httptest.NewTLSServer(mux)
	t.Cleanup(secure.Close)
	broken := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(broken.Close)

	dir := must.Get(os.MkdirTemp("", "socket")) // the path of t.TempDir may be too long for a socket
	t.Cleanup(func() { os.RemoveAll(dir) })
	socket := filepath.Join(dir, "app.sock")
	local := &httptest.Server{Listener: must.Get(net.Listen("unix", socket)), Config: &http.Server{Handler: mux}}
	local.Start()
	t.Cleanup(local.Close)

	for _, c := range []struct {
		name, upstreams, url, want string
		roots                      int
	}{
		{"second instance", broken.URL + "," + plain.URL + "/", "/api/v1/openapi.json", "/api/v1/openapi.json", 0},
		{"instance with a path", plain.URL + "/shop", "/api/v1/openapi.json", "/shop/api/v1/openapi.json", 1},
		{"TLS", secure.URL, "/api/v1/openapi.json", "/api/v1/openapi.json", 0},
		{"socket", "unix://" + socket, "/api/v1/openapi.json?v=3", "/api/v1/openapi.json", 0},
		{"socket with auto", "unix://" + socket, "auto", "/openapi.json", 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			doc := conftest.Document(t, fmt.Sprintf(`
services: {items: {upstreams: [%s], host: items.internal, openapi: %q}}
routes: [{path: /*, service: items, auth: none}]
`, c.upstreams, c.url))
			opener := Opener{
				Library: openapi.NewLibrary("", nil),
				TLS: func(conf.UpstreamTLS, string) (*tls.Config, error) {
					return secure.Client().Transport.(*http.Transport).TLSClientConfig, nil
				},
			}
			d, problems := opener.Open(doc, "items", new(doc.Services["items"]))
			if len(problems) > 0 {
				t.Fatal(problems)
			}
			opener.Library.Use(d.Source)
			ctx, cancel := context.WithCancel(t.Context())
			ended := make(chan error)
			go func() { ended <- opener.Library.Run(ctx) }()
			defer func() { cancel(); <-ended }()

			testkit.Await(t, "the document is fetched", func() bool { return d.Source.Document() != nil })
			if got := d.Source.Document().Below("/at"); len(got) != 1 || got[0].Template != "/at"+c.want {
				t.Errorf("the document has %v, want that from %s", got, c.want)
			}
			if got := d.Source.Roots(); len(got) != c.roots {
				t.Errorf("the root paths are %q, want %d", got, c.roots)
			}
		})
	}
}

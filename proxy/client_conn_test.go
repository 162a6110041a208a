package proxy

import (
	"fmt"
	"io"
	"net/http"
	"testing"
)

func TestEachRequestOfAConnectionIsForwardedWithItsOwnOrigin(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, r.Header["X-Forwarded-For"], r.Header["X-Real-Ip"], r.Header["Forwarded"])
	}), "limits: {anonymous: {requests: 1000}}\nroutes: [{path: /*, service: app, auth: none}]\n",
		"trusted_proxies: [127.0.0.1]")
	const behind = `[192.0.2.1] [for=192.0.2.1;host="a";proto=http, for=127.0.0.1]`
	cases := []struct{ host, name, value, want string }{
		{"a", "Accept", "*/*", `[127.0.0.1] [127.0.0.1] [for=127.0.0.1;host="a";proto=http]`},
		{"b", "Accept", "*/*", `[127.0.0.1] [127.0.0.1] [for=127.0.0.1;host="b";proto=http]`},
		{"a", "X-Forwarded-Proto", "https", `[127.0.0.1] [127.0.0.1] [for=127.0.0.1;host="a";proto=https]`},
		{"a", "Forwarded", "for=192.0.2.1", `[192.0.2.1, 127.0.0.1] ` + behind},
		{"a", "X-Forwarded-For", "192.0.2.1", `[192.0.2.1, 127.0.0.1] ` + behind},
		{"a", "X-Forwarded-For", "unknown, 192.0.2.1", `[unknown, 192.0.2.1, 127.0.0.1] ` + behind},
	}
	for first := range cases {
		for version, client := range g.servers() {
			for i := range len(cases) + 1 {
				c := cases[(first+i)%len(cases)]
				r, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+c.host+"/", nil)
				r.Header.Set(c.name, c.value)
				resp, err := client.Do(r)
				if err != nil {
					t.Fatal(err)
				}
				got, _ := io.ReadAll(resp.Body)
				resp.Body.Close()
				if string(got) != c.want {
					t.Errorf("%s, after %v: got %s, want %s", version, cases[first], got, c.want)
				}
			}
		}
	}
}

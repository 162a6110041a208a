package cli

import (
	"encoding/base64"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"sluice/node/admin/firewallapi"
)

// The API refuses texts with control characters, which attacks may have.
func TestABodyThatIsNoTextIsTestedInBase64(t *testing.T) {
	for body, encoded := range map[string]bool{
		"a=1 \t\r\nü": false, "a.php\x00.jpg": true, "\x1b[2J": true, "\u0085": true, "\uffff": true, "\xff": true,
	} {
		sent := make(chan firewallapi.Request, 1)
		server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			var got firewallapi.Request
			if err := json.NewDecoder(r.Body).Decode(&got); err != nil {
				t.Error(err)
			}
			sent <- got
		}))
		defer server.Close()
		cmd := newFirewall()
		cmd.SetArgs([]string{"test", "/x", "-d", "@-", "--admin", server.URL, "--token", "t"})
		cmd.SetIn(strings.NewReader(body))
		cmd.SetOut(io.Discard)
		if err := cmd.Execute(); err != nil {
			t.Fatal(err)
		}
		want := body
		if encoded {
			want = base64.StdEncoding.EncodeToString([]byte(body))
		}
		if got := <-sent; got.Body != want || got.Base64 != encoded {
			t.Errorf("%q: sent %q with base64 %v, want %q", body, got.Body, got.Base64, want)
		}
	}
}

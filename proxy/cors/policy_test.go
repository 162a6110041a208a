package cors

import (
	"net/http"
	"testing"

	"sluice/conf"
)

// For browsers, * in Access-Control-Allow-Headers covers neither Authorization nor anything of a request with
// credentials.
func TestAStarAllowsEveryHeaderByName(t *testing.T) {
	for _, c := range []conf.CORS{
		{Origins: []string{"*"}, Headers: []string{"*"}},
		{Origins: []string{"https://*.Example.com"}, Headers: []string{"X-A", "*"}, Credentials: true},
	} {
		asked := http.Header{
			"Origin": {"https://app.example.com"}, "Access-Control-Request-Method": {"GET"},
			"Access-Control-Request-Headers": {"authorization,x-page"},
		}
		p, h := Compile(&c), http.Header{}
		p.answerPreflight(h, asked)
		if got := h.Get("Access-Control-Allow-Headers"); got != "authorization,x-page" || !p.allowsRequest(asked) {
			t.Errorf("%+v allows %q", c, got)
		}
	}
}

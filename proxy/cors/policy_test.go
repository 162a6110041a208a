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

func TestEachOfSeveralPoliciesMustAllowAPreflight(t *testing.T) {
	open := Compile(&conf.CORS{Origins: []string{"*"}, Methods: []string{"PUT", "DELETE"}})
	app := Compile(&conf.CORS{Origins: []string{"https://app.example"}, Methods: []string{"PUT"}, Credentials: true})
	for _, c := range []struct {
		policies             []*Policy
		origin, method, want string
	}{
		{[]*Policy{open, app}, "https://app.example", "PUT", "https://app.example PUT "},
		{[]*Policy{open, app}, "https://app.example", "DELETE", "  "},
		{[]*Policy{open, app}, "https://other.example", "PUT", "  "},
		{[]*Policy{open, nil}, "https://app.example", "PUT", "  "},
		{[]*Policy{app}, "https://app.example", "PUT", "https://app.example PUT true"},
	} {
		h := http.Header{}
		AnswerPreflight(c.policies, h, http.Header{"Origin": {c.origin}, "Access-Control-Request-Method": {c.method}})
		const allow = "Access-Control-Allow-"
		if got := h.Get(allow+"Origin") + " " + h.Get(allow+"Methods") + " " + h.Get(allow+"Credentials"); got != c.want {
			t.Errorf("%s from %s: %q, want %q", c.method, c.origin, got, c.want)
		}
	}
}

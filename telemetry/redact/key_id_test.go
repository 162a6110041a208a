package redact

import (
	"strings"
	"testing"
)

func TestTheIDOfAnAPIKeyStaysWhereTheGatewayNamesIt(t *testing.T) {
	r, err := New(Options{})
	if err != nil {
		t.Fatal(err)
	}
	for _, id := range []string{"7Hk2mPq9XbLs", "415555267100", "DE8937040044"} {
		for _, form := range []string{"key:ID", "key=ID", "subject=key:ID", "banned: key=ID: abuse", "key:ID of acme"} {
			text := strings.Replace(form, "ID", id, 1)
			if got := r.SafeText(text); got != text {
				t.Errorf("%s becomes %s", text, got)
			}
		}
	}
	const secret = "7Hk2mPq9XbLs"
	for _, form := range []string{"GET /a?key=ID", "a=b&key=ID", "api_key=ID", "key=ID9", "key=ID-more", "key=ID/more"} {
		if got := r.SafeText(strings.Replace(form, "ID", secret, 1)); strings.Contains(got, secret) {
			t.Errorf("%s keeps its secret: %s", form, got)
		}
	}
	if got := r.Text(nil, []byte("key="+secret)); strings.Contains(string(got), secret) {
		t.Errorf("a body keeps its secret: %s", got)
	}
}

package redact

import (
	"math/rand/v2"
	"net/url"
	"strings"
	"testing"
)

// A secret lies across each place where a value is cut. The result must show nothing that the redaction of the whole
// value hides.
func TestACutValueShowsNoHalfSecret(t *testing.T) {
	c := corpus{rand.New(rand.NewPCG(3, 4))}
	for _, mode := range []Mode{Mask, Hash, Drop} {
		r := mustNew(t, Options{Mode: mode})
		wholeHeader := func(name string) func(dst, src []byte) []byte {
			return func(dst, src []byte) []byte { return r.Header(dst, name, src) }
		}
		shortHeader := func(name string) func(string) string {
			return func(value string) string { return r.ShortHeader(name, value) }
		}
		for _, kind := range []struct {
			begin, separator string
			escape, short    func(string) string
			whole            func(dst, src []byte) []byte
		}{
			{"/items/", "/", url.PathEscape, r.ShortPath, r.Path},
			{"/to/", "/", strings.Clone, r.ShortPath, r.Path},
			{"page=2&", "&q=", url.QueryEscape, r.ShortQuery, r.Query},
			{"curl/8 ", " ", strings.Clone, r.ShortText, r.Secrets},
			{"note ", " ", strings.Clone, shortHeader(""), r.Text},
			{"https://a.test/b?", "&q=", url.QueryEscape, shortHeader("Referer"), wholeHeader("Referer")},
		} {
			for range 200 {
				longPassword := "https://ann:" + strings.Repeat("z", 3000) + "@host"
				secret := kind.escape(c.pick(c.free(), c.free(), c.cardNumber(), c.ibanNumber(), longPassword))
				at := []int{maxShownBytes, 2 * maxShownBytes}[c.IntN(2)] - c.IntN(min(len(secret), 50))
				filler := c.pick("www", "eyJ") + strings.Repeat("w", at) // a JWT shrinks, which moves the secret forward
				value := (kind.begin + filler)[:at-len(kind.separator)] + kind.separator + secret +
					strings.Repeat(kind.separator+"more", 1500)

				got, isCut := strings.CutSuffix(kind.short(value), "…")
				whole := string(kind.whole(nil, []byte(value)))
				if !isCut || !strings.HasPrefix(got, kind.begin) || !strings.HasPrefix(whole, got) {
					t.Fatalf("with %.60q at %d, got\n%s\nwant a beginning of\n%s", secret, at, got, whole)
				}
			}
		}
	}
}

func TestACutTextShowsNoHalfOfAPatternsMatch(t *testing.T) {
	r := mustNew(t, Options{Patterns: map[string]string{"block": "BEGIN.*END"}})
	if got := r.ShortText("BEGIN " + strings.Repeat("private ", 2000) + "END"); strings.Contains(got, "private") {
		t.Errorf("got %s", got)
	}
}

func TestALongTokenDoesNotHideWhatFollowsIt(t *testing.T) {
	token := "eyJhbGciOiJSUzI1NiJ9.eyJ" + strings.Repeat("x", 4000) + ".c2lnbmF0dXJl"
	if got, want := Default().ShortPath("/verify/"+token+"/confirm"), "/verify/[redacted:jwt]/confirm"; got != want {
		t.Errorf("got %.80s, want %s", got, want)
	}
}

func TestALongCredentialKeepsItsMark(t *testing.T) {
	if got := Default().ShortHeader("Cookie", strings.Repeat("a", 9000)); got != "[redacted:field]" {
		t.Errorf("got %s, want [redacted:field]", got)
	}
}

package conf

import (
	"strings"
	"testing"
)

func TestDomainName(t *testing.T) {
	for text, want := range map[string]string{
		" API.Acme.com. ": "api.acme.com",
		"Bücher.example":  "xn--bcher-kva.example",
		"*.straße.de":     "*.xn--strae-oqa.de",
		"例え。テスト":          "xn--r8jz45g.xn--zckzah",

		"": "", "acme": "", "*": "", "*.*.acme.com": "", "a*.acme.com": "", "api..acme.com": "", "-api.acme.com": "",
		"a_b.acme.com": "", "a b.acme.com": "", "a\x00.acme.com": "", "ops@acme.com": "", "192.0.2.1": "", "1.2.3": "",
		"api.acme.com:443": "", "https://api.acme.com": "", "../acme.com": "",
		strings.Repeat("a", 64) + ".com": "", strings.Repeat("a.", 126) + "com": "",
	} {
		if got, err := DomainName(text); got != want || (err == nil) != (want != "") {
			t.Errorf("%q: %q, %v; want %q", text, got, err, want)
		}
	}
}

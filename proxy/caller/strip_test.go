package caller

import (
	"net/http"
	"strings"
	"testing"

	"sluice/proxy/inbound"
)

// BenchmarkStripCredentials looks for API keys in a browser's request that has none.
func BenchmarkStripCredentials(b *testing.B) {
	h := http.Header{}
	for name, value := range map[string]string{
		"Accept":          "text/html,application/xhtml+xml,application/xml;q=0.9,image/avif,image/webp,*/*;q=0.8",
		"Accept-Encoding": "gzip, deflate, br, zstd", "Accept-Language": "en-GB,en;q=0.9,de;q=0.8", "Cache-Control": "no-cache",
		"Authorization": "Bearer " + strings.Repeat("eyJhbGciOiJSUzI1NiIs", 40),
		"Cookie":        "session=0123456789abcdef; theme=dark; _ga=GA1.1.123456789.1700000000",
		"Origin":        "https://app.example", "Referer": "https://app.example/items", "Sec-Fetch-Mode": "cors", "Sec-Fetch-Site": "same-site",
		"User-Agent": "Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/130.0 Safari/537.36",
	} {
		h.Set(name, value)
	}
	r, err := http.NewRequestWithContext(b.Context(), http.MethodGet, "http://a/items?page=2&sort=name%20asc", nil)
	if err != nil {
		b.Fatal(err)
	}
	r.Header = h
	req := &Identification{head: &inbound.Head{HTTP: r}, rules: &Rules{keyPrefix: "slc"}}
	req.Credential.Text = strings.TrimPrefix(h.Get("Authorization"), "Bearer ")
	b.ReportAllocs()
	for b.Loop() {
		req.StripCredentials()
	}
}

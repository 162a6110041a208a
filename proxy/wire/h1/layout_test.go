package h1

import (
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
)

func TestFieldsKeepTheirPlacesAndSpelling(t *testing.T) {
	const head = "GET / HTTP/1.1\r\nx-b: 1\r\nHost: a\r\nACCEPT: 2\r\nX-B: 3\r\nsoapaction: 4\r\nx_c: 5\r\n\r\n"
	for name, c := range map[string]struct {
		change func(*Request)
		want   string
	}{
		"unchanged":   {func(*Request) {}, "x-b=1 ACCEPT=2 X-B=3 soapaction=4 x_c=5"},
		"removed":     {func(m *Request) { m.Header.Del("X-B") }, "ACCEPT=2 soapaction=4 x_c=5"},
		"replaced":    {func(m *Request) { m.Header.Set("X-B", "9") }, "x-b=9 ACCEPT=2 soapaction=4 x_c=5"},
		"one more":    {func(m *Request) { m.Header.Add("Accept", "9") }, "x-b=1 ACCEPT=2 X-B=3 soapaction=4 x_c=5 Accept=9"},
		"new":         {func(m *Request) { m.Header.Set("etag", "9") }, "x-b=1 ACCEPT=2 X-B=3 soapaction=4 x_c=5 ETag=9"},
		"from HTTP/2": {func(m *Request) { m.Layout.Respell() }, "X-B=1 Accept=2 X-B=3 SOAPAction=4 X_c=5"},
	} {
		var m Request
		if err := ParseRequest([]byte(head), &m, Limits{}); err != nil {
			t.Fatal(err)
		}
		c.change(&m)
		for range 2 { // a second try writes the same
			if got := written(&m.Layout, m.Header); got != c.want {
				t.Errorf("%s: got %s, want %s", name, got, c.want)
			}
		}
	}
	if got := written(nil, http.Header{"Etag": {"1", "2"}}); got != "ETag=1 ETag=2" {
		t.Errorf("without a layout: got %s", got)
	}
}

func written(l *Layout, h http.Header) string {
	var fields []string
	for _, line := range l.Arrange(h) {
		for _, value := range line.Values {
			fields = append(fields, line.Spelling+"="+value)
		}
	}
	return strings.Join(fields, " ")
}

func TestValuesAgreesWithTheHeader(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	all := slices.Concat(names[2:], spellings[:], []string{"x_y", "X-y", "a"})
	all = slices.DeleteFunc(all, func(name string) bool { return name == "Transfer-Encoding" })
	pick := func() string { return all[random.IntN(len(all))] }
	var m Request
	for range 2000 {
		head := "GET / HTTP/1.1\r\nHost: a\r\n"
		for range random.IntN(12) {
			spell := []func(string) string{strings.ToLower, strings.ToUpper, strings.Clone}[random.IntN(3)]
			head += spell(pick()) + ": 1\r\n"
		}
		m.Reset()
		if err := ParseRequest([]byte(head+"\r\n"), &m, Limits{}); err != nil {
			t.Fatal(err)
		}
		m.Header.Del(pick())
		m.Layout.Set(m.Header, http.CanonicalHeaderKey(pick()), []string{"2"})
		for _, name := range all {
			name = http.CanonicalHeaderKey(name)
			if got, want := m.Layout.Values(m.Header, name), m.Header[name]; !slices.Equal(got, want) {
				t.Fatalf("%s of %q: got %q, want %q", name, head, got, want)
			}
		}
	}
}

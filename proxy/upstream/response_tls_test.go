package upstream

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"sluice/conf"
)

type countedWrites struct {
	text   strings.Builder
	writes int
}

func (c *countedWrites) Write(p []byte) (int, error) {
	c.writes++
	return c.text.Write(p)
}

func TestALargeChunkOverTLSIsNotForwardedByteByByte(t *testing.T) {
	body := strings.Repeat("0123456789abcdef", 16<<10)
	s := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Write([]byte(body)) }))
	defer s.Close()
	e := use(t, running(t, Options{TLS: trust(s)}), conf.Service{}, s.URL).Pick(0, nil)
	in := new(Response)
	if err := e.Do(t.Context(), get("/"), in); err != nil {
		t.Fatal(err)
	}
	defer in.Close()
	var got countedWrites
	if _, err := in.WriteTo(&got); err != nil || got.text.String() != body {
		t.Fatalf("got %d of %d bytes, %v", got.text.Len(), len(body), err)
	}
	t.Logf("%d bytes in %d writes", len(body), got.writes)
	if most := len(body) >> 10; got.writes > most {
		t.Errorf("%d writes, want at most %d", got.writes, most)
	}
}

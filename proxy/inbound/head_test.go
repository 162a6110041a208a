package inbound

import (
	"net/http"
	"testing"
)

func TestAnUpgradeIsOfferedAsTheClientOffersIt(t *testing.T) {
	for _, tt := range []struct {
		upgrade []string
		want    string
	}{
		{nil, ""},
		{[]string{"websocket"}, "websocket"},
		{[]string{"a, b/2"}, "a, b/2"},
		{[]string{"a", "b"}, "a, b"},
		{[]string{"h2c"}, ""},
		{[]string{"TLS/1.2, HTTP/2.0"}, ""},
		{[]string{"h2c, websocket"}, ""},
	} {
		r := &http.Request{ProtoMajor: 1, Header: http.Header{"Connection": {"Upgrade"}, "Upgrade": tt.upgrade}}
		if got := (&Head{HTTP: r}).Upgrade(); got != tt.want {
			t.Errorf("%q: %q, want %q", tt.upgrade, got, tt.want)
		}
		r.Header.Del("Connection")
		if got := (&Head{HTTP: r}).Upgrade(); got != "" {
			t.Errorf("%q, not in Connection: %q", tt.upgrade, got)
		}
	}
}

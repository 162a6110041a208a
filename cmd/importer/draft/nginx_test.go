package draft_test

import (
	"strings"
	"testing"
	"time"
)

func TestNginxBackupIsTheServerThatSaysSo(t *testing.T) {
	d, err := imported(t, `upstream app { server a:81; server b:81; server a:81 backup; server c:81 backup; }
server { location / { proxy_pass http://app; } }`)
	if err != nil {
		t.Fatal(err)
	}
	upstreams := d.Services[0].Value.Upstreams
	if len(upstreams) != 3 || upstreams[0].Backup || upstreams[1].Backup || !upstreams[2].Backup {
		t.Errorf("upstreams %+v, want a and b, and c as their backup", upstreams)
	}
}

func TestNginxMirrorWithoutATarget(t *testing.T) {
	d, err := imported(t, `server { location = { proxy_pass http://a; } location / { mirror; proxy_pass http://b; } }`)
	if text := made(t, d, err); !strings.Contains(text, "name the service that gets the copies") {
		t.Errorf("there is no remark about the mirror in\n%s", text)
	}
}

// With off, nginx passes a request to no other server, whatever the number of tries is. Directives for gRPC do not
// apply to proxy_pass, nor the other way round.
func TestNginxRetriesAreOffWhereNginxHasThemOff(t *testing.T) {
	swapModules := strings.NewReplacer("proxy_", "grpc_", "grpc_", "proxy_", "http:", "grpc:")
	for _, c := range []struct {
		server, location string
		attempts         int // 0: the default
	}{
		{"", "proxy_next_upstream off;", 1},
		{"", "proxy_next_upstream off; proxy_next_upstream_tries 3;", 1},
		{"proxy_next_upstream_tries 3;", "proxy_next_upstream off;", 1},
		{"proxy_next_upstream off;", "proxy_next_upstream_tries 3;", 1},
		{"proxy_next_upstream off;", "proxy_next_upstream error; proxy_next_upstream_tries 3;", 3},
		{"proxy_next_upstream_tries 3;", "", 3},
		{"grpc_next_upstream off;", "proxy_next_upstream error timeout; proxy_next_upstream_tries 3;", 3},
		{"grpc_next_upstream off; proxy_next_upstream_tries 3;", "", 3},
		{"grpc_next_upstream off;", "", 0},
		{"", "grpc_next_upstream off; grpc_next_upstream_tries 1;", 0},
	} {
		text := "server { " + c.server + " location / { proxy_pass http://a; " + c.location + " } }"
		for otherModule, text := range map[string]string{"grpc_": text, "proxy_": swapModules.Replace(text)} {
			d, err := imported(t, text)
			if said := remarksOf(t, d, err); strings.Contains(said, otherModule) {
				t.Errorf("%s: got a remark about a directive that has no effect:\n%s", text, said)
			}
			if got := d.Services[0].Value.Retry.Attempts; got != c.attempts {
				t.Errorf("%s: got %d attempts, want %d", text, got, c.attempts)
			}
		}
	}
}

func TestNginxTimeoutsAndTLSAreThoseOfThePassingModule(t *testing.T) {
	const http = "proxy_read_timeout 5s; proxy_ssl_verify off;"
	const grpc = "grpc_read_timeout 1h; grpc_ssl_verify on;"
	for _, c := range []struct {
		server, location string
		timeout          time.Duration // 0: the default
		verifies         bool
	}{
		{http, grpc + " grpc_pass grpcs://a;", time.Hour, true},
		{grpc, http + " grpc_pass grpcs://a;", time.Hour, true},
		{http, grpc + " proxy_pass https://a;", 5 * time.Second, false},
		{http, "grpc_pass grpcs://a;", 0, false},
		{grpc, "proxy_pass https://a;", 0, false},
	} {
		text := "server { " + c.server + " location / { " + c.location + " } }"
		d, err := imported(t, text)
		if err != nil {
			t.Fatal(err)
		}
		service := d.Services[0].Value
		if got := time.Duration(service.Timeout.Request); got != c.timeout {
			t.Errorf("%s: got the timeout %v, want %v", text, got, c.timeout)
		}
		if got := service.TLS == nil || !service.TLS.InsecureSkipVerify; got != c.verifies {
			t.Errorf("%s: verifies the certificate: got %v, want %v", text, got, c.verifies)
		}
	}
}

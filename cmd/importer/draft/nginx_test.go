package draft_test

import (
	"strings"
	"testing"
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

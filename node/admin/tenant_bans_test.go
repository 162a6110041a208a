package admin

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"sluice/node/admin/banapi"
	"sluice/node/admin/logapi"
)

func TestTheBansOfATenantsCallersAreFound(t *testing.T) {
	s, _ := newServer(t, new(bool))
	const acme = `,"origin":"upstream","tenant":"acme"`
	log := accessLine(2*time.Hour, "203.0.113.1", 200, acme) +
		accessLine(30*time.Minute, "198.51.100.7", 200, acme+`,"subject":"ann"`) +
		accessLine(time.Minute, "203.0.113.2", 200, acme) + // it has a ban exception
		accessLine(time.Minute, "203.0.113.3", 404, acme) + // a scanner at its domain
		accessLine(time.Minute, "203.0.113.4", 200, `,"origin":"upstream","tenant":"globex","subject":"ann"`) +
		accessLine(time.Minute, "192.0.2.5", 403, `,"origin":"blocked","tenant":"acme","key_id":"k1"`)
	nodes := []logapi.Node{memoryNode{name: "gw-1", text: log}.node()}
	s.logNodes = func() []logapi.Node { return nodes }
	add := func(list, target string) {
		body := fmt.Sprintf(`{"target":%q,"for":"1h","reason":"test"}`, target)
		if w := send(t, s, http.MethodPost, "/api/v1/"+list, "Bearer oidc-operator", body); w.Code != http.StatusCreated {
			t.Fatal(w.Code, w.Body)
		}
	}
	for target := range strings.FieldsSeq("203.0.113.1 203.0.113.2 203.0.113.3 198.51.100.0/24 key=k1 subject=acme/ann tenant=idle") {
		add("bans", target)
	}
	add("allowances", "203.0.113.2")
	expect := func(tenant, want string) {
		t.Helper()
		if got := fmt.Sprint(get[banapi.TenantBans](t, s, "/api/v1/tenants/"+tenant+"/bans")); got != want {
			t.Errorf("%s: %s, want %s", tenant, got, want)
		}
	}
	expect("acme", "{[key=k1 subject=acme/ann 198.51.100.0/24] 1 false}")
	expect("globex", "{[] 0 false}")
	expect("idle", "{[tenant=idle] 0 false}")
	add("allowances", "tenant=acme")
	expect("acme", "{[] 1 false}")
	nodes = append(nodes, loggedNode("gone", ""))
	expect("globex", "{[] 0 true}")
}

package cluster

import (
	"database/sql"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	_ "modernc.org/sqlite"

	"sluice/internal/issuer"
	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/test/internal/cli"
	"sluice/test/internal/gateways"
	"sluice/test/internal/issuers"
)

const limitOrderConfig = `
node: {name: "{{.Name}}", data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}", token: operator-0123456789abcdef}
cluster: {bind: "{{.Gossip}}", join: ["{{.Seed}}"], secret: "{{.Secret}}"}
store: {url: "sqlite://{{.Database}}"}
waf: {mode: off}
auth: {issuers: [{issuer: "{{.Issuer}}", audience: ` + issuers.Audience + `}]}
tiers: {standard: {requests: 100000, per: 1h}}
services: {app: {upstreams: ["{{.Upstream}}"]}}
routes:
  - {name: items, path: /items, service: app}
  - {name: export, path: /export, service: app, limit: {requests: 5000, per: 1h}}
logs: {access: {file: "{{.Dir}}/access.log"}}
`

// A quota's authority keeps the newest limit that it has seen. What operators see must apply all the same.
func TestALimitThatIsGoneIsNotEnforcedInACluster(t *testing.T) {
	t.Parallel()
	service := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer service.Close()
	tokens, database := issuers.Start(t), filepath.Join(t.TempDir(), "db")
	p := &policyCluster{t: t, acme: "Bearer " + issuers.Token(t, tokens, issuer.Claims{Tenant: "acme"})}
	p.nodes = testkit.StartCluster(t, testkit.ClusterOptions{Nodes: 2, Config: limitOrderConfig, Vars: map[string]any{
		"Database": database, "Issuer": tokens.URL(), "Upstream": service.URL,
	}}).Nodes
	db := must.Get(sql.Open("sqlite", "file:"+database+"?_pragma=busy_timeout(30000)"))
	defer db.Close()
	expect := func(path string, status int, limit string) {
		t.Helper()
		p.awaitOnAll(path, "Authorization", p.acme, status, limit)
	}
	// A node may have a few tokens left, so it takes a series of requests to show that the authority grants more.
	expectSeries := func(path, limit string) {
		t.Helper()
		for range 30 {
			expect(path, http.StatusOK, limit)
		}
	}
	expect("/items", http.StatusOK, "100000")

	p.command("tenant", "set", "acme", "--route", "export", "--requests", "3")
	expect("/export", http.StatusTooManyRequests, "")
	p.command("tenant", "set", "acme", "--route", "export", "--reset-limit")
	expectSeries("/export", "5000")

	must.Get(db.Exec("CREATE TABLE old_objects AS SELECT * FROM objects; CREATE TABLE old_n AS SELECT n FROM sequence"))
	p.command("tenant", "set", "acme", "--requests", "3")
	expect("/items", http.StatusTooManyRequests, "")
	must.Get(db.Exec(`BEGIN IMMEDIATE; DELETE FROM objects; INSERT INTO objects SELECT * FROM old_objects;
		DELETE FROM audit WHERE n > (SELECT n FROM old_n); UPDATE sequence SET n = (SELECT n FROM old_n); COMMIT`))
	expectSeries("/items", "100000")

	p.nodes[1].Kill()
	testkit.Await(t, "gw-2 is dead", func() bool { return gateways.Members(t, p.nodes[0])["gw-2"] == "dead" })
	if _, said, _ := cli.Run(t, "logs", "-c", p.nodes[0].Config); !strings.Contains(said, "gw-2") {
		t.Errorf("a search of the logs does not name the dead node: %q", said)
	}
}

package cluster

import (
	"database/sql"
	"net/http"
	"strings"
	"testing"

	"sluice/internal/issuer"
	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/internal/testkit/pgtest"
	"sluice/test/internal/cli"
	"sluice/test/internal/issuers"
)

const newTaskConfig = `
node: {name: "{{.Name}}", data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}", token: ` + policyToken + `}
store: {url: "{{.Store}}"}
{{if .Peers}}cluster: {bind: "{{.Gossip}}", join: [{{.Peers}}], secret: "{{.Secret}}"}{{end}}
auth: {issuers: [{issuer: "{{.Issuer}}", audience: ` + issuers.Audience + `}]}
waf: {mode: off}
routes: [{path: /, respond: ok, auth: required}]
`

// newTasks prepares nodes with empty disks. It also returns a token of the tenant acme.
func newTasks(t *testing.T, nodes int, url string) (*testkit.Cluster, testkit.Option) {
	t.Helper()
	tokens := issuers.Start(t)
	vars := map[string]any{"Store": url, "Issuer": tokens.URL()}
	return testkit.NewCluster(t, testkit.ClusterOptions{Nodes: nodes, Config: newTaskConfig, Vars: vars}),
		testkit.Bearer(issuers.Token(t, tokens, issuer.Claims{Tenant: "acme"}))
}

func wantUnreadyForPolicies(t *testing.T, g *testkit.Gateway, cause string) {
	t.Helper()
	g.WaitOutput(`ERROR.*this node stays unready`, testkit.Timeout)
	testkit.NewClient(t, g.URL).Get("/readyz").Want(http.StatusServiceUnavailable)
	body := string(testkit.NewClient(t, g.AdminURL).Get("/readyz").Want(http.StatusServiceUnavailable).Body)
	if !strings.Contains(body, "the policies could not be read yet") || !strings.Contains(body, cause) {
		t.Errorf("/readyz does not name the policies and %q: %s", cause, body)
	}
}

func TestANodeThatPostgreSQLRejectsIsUnreadyUntilThatIsRepaired(t *testing.T) {
	t.Parallel()
	url := pgtest.Start(t).URL
	db := must.Get(sql.Open("pgx", url))
	t.Cleanup(func() { db.Close() })
	for _, c := range []struct{ name, is, becomes, repair string }{
		{"newrole", "//sluice@", "//newrole@", "CREATE ROLE newrole SUPERUSER LOGIN"},
		{"newdatabase", "/postgres?", "/newdatabase?", "CREATE DATABASE newdatabase"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			tasks, _ := newTasks(t, 1, strings.Replace(url, c.is, c.becomes, 1))
			g := tasks.Nodes[0]
			g.Launch()
			wantUnreadyForPolicies(t, g, c.name)
			must.Get(db.Exec(c.repair))
			g.AwaitReady()
			if strings.Contains(g.Output(), "starts without policies") {
				t.Error("the node became ready before it had the policies")
			}
		})
	}
}

func TestANodeThatAloneCannotReachTheDatabaseIsUnready(t *testing.T) {
	t.Parallel()
	db := pgtest.Start(t)
	tasks, acme := newTasks(t, 2, db.URL)
	old, fresh := tasks.Nodes[0], tasks.Nodes[1]
	old.Start()
	cli.Says(t, 0, nil, "tenant", "suspend", "acme", "--reason", "unpaid", "-c", old.Config)
	way := testkit.FreeAddr(t)
	fresh.Vars["Store"] = strings.Replace(db.URL, db.Addr(), way, 1)
	fresh.Launch()
	wantUnreadyForPolicies(t, fresh, "the database does not answer")

	t.Cleanup(must.Get(testkit.NewFaultProxy(way, db.Addr())).End)
	fresh.AwaitReady()
	testkit.NewClient(t, fresh.URL).Get("/", acme).Want(http.StatusForbidden)
}

func TestNodesThatAllLackTheDatabaseDoNotWaitForEachOther(t *testing.T) {
	t.Parallel()
	for name, nodes := range map[string]int{"a single node": 1, "a cluster": 3} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			tasks, acme := newTasks(t, nodes, "postgres://sluice@"+testkit.FreeAddr(t)+"/sluice?sslmode=disable")
			tasks.StartTogether()
			for _, g := range tasks.Nodes {
				g.WaitOutput(`WARN.*this node starts without policies`, testkit.Timeout)
				testkit.NewClient(t, g.URL).Get("/", acme).Want(http.StatusOK)
			}
		})
	}
}

func TestANewNodeIsUnreadyWithoutThePoliciesThatOthersHave(t *testing.T) {
	t.Parallel()
	db := pgtest.Start(t)
	way := testkit.StartFaultProxy(t, db.Addr())
	tasks, _ := newTasks(t, 2, strings.Replace(db.URL, db.Addr(), way.Addr, 1))
	old, fresh := tasks.Nodes[0], tasks.Nodes[1]
	old.Start()
	way.Set(testkit.Refuse)
	old.WaitOutput(`policies cannot be read from the database`, testkit.Timeout)
	fresh.Launch()
	fresh.WaitOutput(`ERROR.*it has no policies, and other nodes are ready with them`, testkit.Timeout)
	wantUnreadyForPolicies(t, fresh, "the database does not answer")

	way.Set(testkit.Pass)
	fresh.AwaitReady()
}

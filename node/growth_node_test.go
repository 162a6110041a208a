package node

import (
	"context"
	"database/sql"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sluice/conf"
	"sluice/conf/conftest"
	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/internal/testkit/growth"
	"sluice/node/upgrade"
	"sluice/proxy"
	"sluice/tenant/auth"
	"sluice/tenant/store"
)

// grownNode is a single node with SQLite in simulated time. It has all components but those that need the operating
// system's sockets, signals or file events.
type grownNode struct {
	*app
	t      *testing.T
	dir    string
	file   string // of the configuration
	admin  http.Handler
	client *http.Client
	keys   []string // by their number; only the first ones, unless keepKeys says otherwise

	keepKeys int
	periodic growth.Growth // of the jobs of an idle node

	dialUpstream func(ctx context.Context, network, address string) (net.Conn, error)
}

const grownToken = "operator-0123456789abcdef"

// checkGrowth plays a scene with a node that has not started yet.
func checkGrowth(t *testing.T, sizes growth.Sizes, scene func(*grownNode, *growth.Run)) {
	growth.Check(t, sizes, func(t *testing.T, g *growth.Run) {
		g.CountSQLite()
		synctest.Test(t, func(t *testing.T) {
			scene(&grownNode{t: t, dir: t.TempDir(), keepKeys: 10, periodic: growth.None}, g)
		})
	})
}

func tenantID(i int) string { return fmt.Sprintf("org_%016x", uint64(i+1)*0x9e3779b97f4a7c15) }

// add writes so many objects of a kind into the database, before the start.
func (n *grownNode) add(kind string, count int, object func(i int) (id string, body any)) {
	file := filepath.Join(n.dir, "sluice.db")
	s := must.Get(store.Open(store.Options{URL: "sqlite://" + file}))
	must.Do(s.Record(n.t.Context(), store.Entry{Time: time.Now()})) // creates the tables
	must.Do(s.Close())
	db := must.Get(sql.Open("sqlite", file+"?_pragma=cache_size(-200000)"))
	defer db.Close()
	tx := must.Get(db.Begin())
	var before int
	must.Do(tx.QueryRow("UPDATE sequence SET n = n + $1 RETURNING n - $1", count).Scan(&before))
	insert := must.Get(tx.Prepare("INSERT INTO objects VALUES (?, ?, ?, ?, ?, 'token', 0)"))
	for i := range count {
		id, body := object(i)
		must.Get(insert.Exec(kind, id, before+1+i, string(must.JSON(body)), time.Now().AddDate(0, 0, -1).UnixMilli()))
	}
	must.Do(tx.Commit())
}

func (n *grownNode) addTenants(count int) {
	n.add(store.KindTenant, count, func(i int) (string, any) {
		return tenantID(i), store.Tenant{Name: fmt.Sprint("Company ", i), Tier: "standard"}
	})
}

// addKeys adds keys, which go to the first so many tenants in turn.
func (n *grownNode) addKeys(count, tenants int) {
	n.add(store.KindKey, count, func(i int) (string, any) {
		id := auth.NewKeyID()
		key := auth.NewKey("slc", id)
		if i < n.keepKeys {
			n.keys = append(n.keys, key)
		}
		hash := auth.HashKey(key)
		return id, store.Key{Name: "app", Tenant: tenantID(i % tenants), Hash: hash[:]}
	})
}

// configure returns a configuration with so many routes.
func (n *grownNode) configure(routes int) *conf.Document {
	var text strings.Builder
	fmt.Fprintf(&text, `
node: {data_dir: %q}
admin: {token: %s}
logs: {access: {file: "off"}}
auth: {api_keys: {}}
tiers: {standard: {requests: 1000, per: 1h}}
limits: {default_tier: standard}
routes:
`, n.dir, grownToken)
	for i := range routes {
		fmt.Fprintf(&text, "  - {path: /r%d/*, respond: ok, tiers: [standard], cost: 1}\n", i)
	}
	return conftest.Document(n.t, text.String())
}

// start starts the node, which runs until the test ends.
func (n *grownNode) start(doc *conf.Document) {
	log := slog.New(slog.DiscardHandler)
	a := must.Get(newApp(doc, log, new(slog.LevelVar), Options{Chain: &upgrade.Chain{}, dialUpstream: n.dialUpstream}))
	n.app, n.file = a, doc.File()
	socket := testkit.NewPipeListener()
	a.listeners = proxy.NewListeners(a.gateway, proxy.Sockets{
		Listen: func(string, string) (net.Listener, error) { return socket, nil },
	}, log)
	n.client = &http.Client{Transport: &http.Transport{DialContext: socket.Dial}}
	n.admin = a.newAdmin()
	components := slices.DeleteFunc(a.components, func(c component) bool {
		return slices.Contains([]string{"admin", "predecessor", "configuration", "upgrades", "readiness"}, c.name)
	})
	at := slices.IndexFunc(components, func(c component) bool { return c.name == "proxy" })
	components[at] = component{"proxy", n.startProxy, n.stopProxy, time.Minute}
	must.Do(startAll(context.Background(), components))
	n.t.Cleanup(func() {
		n.client.CloseIdleConnections()
		must.Do(stopAll(components, log))
	})
	synctest.Wait()
}

// startProxy is that of the app, without a predecessor and a cluster.
func (n *grownNode) startProxy(context.Context) error {
	err := n.apply(n.startConfig).Err()
	n.policies.Begin()
	<-n.policies.Loaded()
	close(n.joined)
	return err
}

func (n *grownNode) stopProxy(ctx context.Context) error { return n.listeners.Drain(ctx, time.Second) }

// call calls the admin API, and waits until the node has applied a change.
func (n *grownNode) call(method, path, body string) {
	n.t.Helper()
	r := httptest.NewRequest(method, "http://localhost/"+path, strings.NewReader(body))
	r.RemoteAddr = "127.0.0.1:1"
	r.Header.Set("Authorization", "Bearer "+grownToken)
	r.Header.Set("Content-Type", "application/json")
	w := httptest.NewRecorder()
	n.admin.ServeHTTP(w, r)
	if w.Code >= 300 {
		n.t.Fatalf("%s %s: %d %s", method, path, w.Code, w.Body)
	}
	synctest.Wait()
}

// request sends a request with one of the keys.
func (n *grownNode) request(key int) {
	n.t.Helper()
	r := must.Get(http.NewRequest(http.MethodGet, "http://api.example/r0/x", nil))
	r.Header.Set("X-API-Key", n.keys[key])
	response := must.Get(n.client.Do(r))
	body := must.Get(io.ReadAll(response.Body))
	must.Do(response.Body.Close())
	if response.StatusCode != http.StatusOK || response.Header.Get("X-RateLimit-Limit") != "1000" {
		n.t.Fatalf("a request: %s %v %s; want 200 with the tier's quota", response.Status, response.Header, body)
	}
}

// reload adds a header to the configuration.
func (n *grownNode) reload() {
	n.t.Helper()
	text := append(must.Get(os.ReadFile(n.file)), "headers: {preset: api}\n"...)
	must.Do(os.WriteFile(n.file, text, 0o600))
	if result, _ := n.reloader.Reload(n.t.Context()); !result.Changed {
		n.t.Fatalf("the reload has changed nothing: %v", result.Problems)
	}
	synctest.Wait()
}

// pass lets all periodic jobs run for some time.
func pass(d time.Duration) {
	synctest.Sleep(d)
}

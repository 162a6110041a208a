package waf

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/maxmind/mmdbwriter/mmdbtype"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
	"sluice/internal/testkit/geofile"
	"sluice/test/internal/cli"
	"sluice/test/internal/gateways"
	"sluice/test/internal/issuers"
)

// bansConfig is for a node behind a load balancer, so that tests can send from any address. It may be in a cluster.
const bansConfig = `
node: {name: "{{.Name}}", data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}", trusted_proxies: [127.0.0.1]}]
admin: {address: "{{.Admin}}", token: "0123456789abcdef0123456789"}
{{if .Peers}}cluster: {bind: "{{.Gossip}}", join: ["{{.Seed}}"], secret: "{{.Secret}}"}{{end}}
auth:
  issuers:
    - {issuer: "{{.Issuer}}", audience: https://api.acme.example}
  api_keys: {}
{{if .Peers}}store: {url: "sqlite://{{.Shared}}/sluice.db"}{{end}}
limits: {default_tier: big, anonymous: {requests: 100000}}
tiers: {big: {requests: 1000000}}
services: {items: {upstreams: ["{{.Upstream}}"]}}
routes:
  - {name: api, path: /api/*, service: items, strip: /api}
  - {name: open, path: /open/*, service: items, strip: /open, auth: none, require: []}
waf:
  geo: {database: "{{.Geo}}"}
  mode: detect
  detector:
    mode: enforce
    credential_stuffing: {action: observe} # it would ban before the twentieth guess
    attacks: {count: 4, action: block}
  bans: [{{.Bans}}]
logs: {access: {file: "off"}}
`

// startBanNodes starts nodes with the FastAPI example. A single node has no cluster.
func startBanNodes(t *testing.T, n int) ([]*testkit.Gateway, *issuer.Issuer) {
	t.Helper()
	i := issuers.Start(t)
	api := testkit.StartFastAPI(t)
	geo := filepath.Join(t.TempDir(), "geo.mmdb")
	if err := geofile.Write(geo, map[string]mmdbtype.DataType{
		"198.51.100.0/24": mmdbtype.Map{"country": mmdbtype.Map{"iso_code": mmdbtype.String("KP")}},
		"192.0.2.0/24":    mmdbtype.Map{"autonomous_system_number": mmdbtype.Uint32(64496)},
	}); err != nil {
		t.Fatal(err)
	}
	c := testkit.StartCluster(t, testkit.ClusterOptions{Nodes: n, Config: bansConfig, Vars: map[string]any{
		"Issuer": i.URL(), "Upstream": api.URL, "Geo": geo, "Bans": "", "Shared": t.TempDir(),
	}})
	if n > 1 {
		gateways.AwaitMembers(t, c.Nodes)
	}
	return c.Nodes, i
}

// curl sends a request with curl and these options, and returns the status.
func curl(t *testing.T, g *testkit.Gateway, path string, options ...string) int {
	t.Helper()
	out, err := exec.Command("curl", append([]string{"-sS", "-o", os.DevNull, "-w", "%{http_code}", "--max-time", "20", g.URL + path}, options...)...).Output()
	if err != nil {
		var exit *exec.ExitError
		if errors.As(err, &exit) {
			t.Fatalf("curl %s: %v: %s", path, err, exit.Stderr)
		}
		t.Fatal(err)
	}
	var status int
	fmt.Sscan(string(out), &status)
	return status
}

func from(address string) []string { return []string{"-H", "X-Forwarded-For: " + address} }

func bearer(t *testing.T, i *issuer.Issuer, c issuer.Claims) []string {
	return []string{"-H", "Authorization: Bearer " + issuers.Token(t, i, c)}
}

// awaitOnAll waits until all nodes answer a request with this status. It returns how long that took.
func awaitOnAll(t *testing.T, nodes []*testkit.Gateway, want int, path string, options ...string) time.Duration {
	t.Helper()
	began := time.Now()
	for _, g := range nodes {
		testkit.Eventually(t, testkit.Timeout, func() error {
			if got := curl(t, g, path, options...); got != want {
				return fmt.Errorf("%s on %s: got %d, want %d", path, g.Name, got, want)
			}
			return nil
		})
	}
	return time.Since(began)
}

// TestBansHoldOnEveryNode runs several tests in one cluster.
func TestBansHoldOnEveryNode(t *testing.T) {
	t.Parallel()
	nodes, i := startBanNodes(t, 3)
	t.Run("twenty failed log-ins", func(t *testing.T) { failedLoginsBan(t, nodes, i) })
	t.Run("twenty failed log-ins at three nodes", func(t *testing.T) { spreadLoginsBan(t, nodes) })
	t.Run("every kind of ban", func(t *testing.T) { eachKindOfBan(t, nodes, i) })
}

// failedLoginsBan checks that failed log-ins ban an address on every node. A client with a valid token behind the
// same address is spared, but gets to a log-in only when an operator allows it.
func failedLoginsBan(t *testing.T, nodes []*testkit.Gateway, i *issuer.Issuer) {
	nat := from("203.0.113.7")
	good := append(bearer(t, i, issuer.Claims{Tenant: "acme", Subject: "auth0|ann"}), nat...)
	// On a busy machine, a node may refuse a tenant's first request, because the owner of its quota needs longer than
	// 5 ms to answer.
	testkit.Eventually(t, testkit.Timeout, func() error {
		if got := curl(t, nodes[2], "/api/health", good...); got != 200 {
			return fmt.Errorf("a good client before: %d", got)
		}
		return nil
	})
	for n := range 20 {
		if got := curl(t, nodes[0], "/api/health", append(nat, "-H", fmt.Sprintf("Authorization: Bearer guess.%d.x", n))...); got != 401 {
			t.Fatalf("log-in %d: %d", n+1, got)
		}
	}
	t.Logf("banned on all nodes within %v", awaitOnAll(t, nodes, 403, "/open/health", nat...))
	if got := curl(t, nodes[1], "/open/health", from("203.0.113.8")...); got != 200 {
		t.Errorf("the next address: %d", got)
	}
	if got := curl(t, nodes[1], "/api/health", good...); got != 200 {
		t.Errorf("a good client behind the banned address: %d", got)
	}
	awaitOnAll(t, nodes, 403, "/api/login", good...)
	if out, code := cli.Combined(t, "ban", "exception", "create", "subject=auth0|ann", "--for", "1h", "--reason", "a partner behind that NAT", "-c", nodes[1].Config); code != 0 {
		t.Fatalf("exit %d: %s", code, out)
	}
	awaitOnAll(t, nodes, 404, "/api/login", good...) // the service has none
	awaitOnAll(t, nodes, 403, "/api/login", append(bearer(t, i, issuer.Claims{Tenant: "acme", Subject: "auth0|eve"}), nat...)...)

	// A node that was killed gets the ban from the others.
	nodes[2].Kill()
	nodes[2].Start()
	awaitOnAll(t, nodes, 403, "/open/health", nat...)
	out, _, code := cli.Run(t, "ban", "list", "-o", "json", "-c", nodes[2].Config)
	var list []struct {
		Target, By, Reason, Source string
		Strikes                    int
	}
	if json.Unmarshal([]byte(out), &list); code != 0 || len(list) != 1 || list[0].Target != "203.0.113.7" || list[0].Source != "detector" || list[0].Strikes != 1 {
		t.Errorf("exit %d: %s", code, out)
	}
	if out, code := cli.Combined(t, "ban", "delete", "203.0.113.7", "-c", nodes[2].Config); code != 0 {
		t.Fatalf("exit %d: %s", code, out)
	}
	awaitOnAll(t, nodes, 200, "/open/health", nat...)
	if out, code := cli.Combined(t, "ban", "exception", "delete", "subject=auth0|ann", "-c", nodes[2].Config); code != 0 {
		t.Fatalf("exit %d: %s", code, out)
	}
}

// spreadLoginsBan checks that the nodes add up the failed log-ins that each of them sees.
func spreadLoginsBan(t *testing.T, nodes []*testkit.Gateway) {
	const address = "203.0.113.77"
	for n := range 20 {
		if got := curl(t, nodes[n%len(nodes)], "/api/health", append(from(address), "-H", fmt.Sprintf("Authorization: Bearer guess.%d.x", n))...); got != 401 {
			t.Fatalf("log-in %d: %d", n+1, got)
		}
	}
	last := time.Now()
	awaitOnAll(t, nodes, 403, "/open/health", from(address)...)
	for _, g := range nodes {
		ev := gateways.SecurityLine(t, g, `"kind":"ban_made","action":"block","target":"`+address+`"`)
		at, err := time.Parse(time.RFC3339, ev["time"].(string))
		if err != nil {
			t.Error(err)
		}
		t.Logf("%s bans it %v after the last", g.Name, at.Sub(last))
	}
	if out, code := cli.Combined(t, "ban", "delete", address, "-c", nodes[0].Config); code != 0 {
		t.Fatalf("exit %d: %s", code, out)
	}
	awaitOnAll(t, nodes, 200, "/open/health", from(address)...)
}

// TestABanSurvivesARestartOfALoneNode restarts a single node with its data.
func TestABanSurvivesARestartOfALoneNode(t *testing.T) {
	nodes, _ := startBanNodes(t, 1)
	if out, code := cli.Combined(t, "ban", "create", "203.0.113.0/24", "--for", "1h", "--reason", "test", "-c", nodes[0].Config); code != 0 {
		t.Fatalf("exit %d: %s", code, out)
	}
	awaitOnAll(t, nodes, 403, "/open/health", from("203.0.113.9")...)
	nodes[0].Stop()
	nodes[0].Start()
	if got := curl(t, nodes[0], "/open/health", from("203.0.113.9")...); got != 403 {
		t.Errorf("after the restart: %d", got)
	}
	// An acknowledged change is on disk, however the process ends.
	if out, code := cli.Combined(t, "ban", "create", "198.51.100.0/24", "--for", "1h", "--reason", "test", "-c", nodes[0].Config); code != 0 {
		t.Fatalf("exit %d: %s", code, out)
	}
	nodes[0].Kill()
	nodes[0].Start()
	if got := curl(t, nodes[0], "/open/health", from("198.51.100.9")...); got != 403 {
		t.Errorf("after kill -9: %d", got)
	}
	if out, code := cli.Combined(t, "ban", "delete", "198.51.100.0/24", "-c", nodes[0].Config); code != 0 {
		t.Fatalf("exit %d: %s", code, out)
	}
	nodes[0].Kill()
	nodes[0].Start()
	if got := curl(t, nodes[0], "/open/health", from("198.51.100.9")...); got != 200 {
		t.Errorf("the ban was removed before kill -9: %d", got)
	}
}

// eachKindOfBan bans each kind of target in three ways, checks the ban on every node, and removes it.
func eachKindOfBan(t *testing.T, nodes []*testkit.Gateway, i *issuer.Issuer) {
	// Each request matches one of these bans and no other.
	zoe := bearer(t, i, issuer.Claims{Tenant: "initech", Subject: "auth0|zoe"})
	by := func(more ...string) []string { return append(slices.Clone(zoe), more...) }
	var key struct{ ID, Key string }
	if out, stderr, code := cli.Run(t, "key", "create", "--tenant", "globex", "--name", "drill", "-o", "json", "-c", nodes[0].Config); code != 0 || json.Unmarshal([]byte(out), &key) != nil {
		t.Fatalf("exit %d: %s%s", code, out, stderr)
	}
	withKey := []string{"-H", "X-API-Key: " + key.Key}
	awaitOnAll(t, nodes, 200, "/api/health", withKey...)
	targets := map[string]struct {
		path    string
		options []string
	}{
		"203.0.113.9":       {"/api/echo", by(from("203.0.113.9")...)},
		"203.0.112.0/24":    {"/api/echo", by(from("203.0.112.9")...)},
		"2001:db8::/32":     {"/api/echo", by(from("2001:db8:1::7")...)},
		"country=KP":        {"/api/echo", by(from("198.51.100.7")...)},
		"asn=AS64496":       {"/api/echo", by(from("192.0.2.8")...)},
		"tenant=acme":       {"/api/echo", bearer(t, i, issuer.Claims{Tenant: "acme", Subject: "auth0|bob"})},
		"subject=auth0|kim": {"/api/echo", bearer(t, i, issuer.Claims{Tenant: "hooli", Subject: "auth0|kim"})},
		"key=" + key.ID:     {"/api/echo", withKey},
		"route=open":        {"/open/echo", nil},
		"path=/api/hea*":    {"/api/health", zoe},
		"agent=sqlmap":      {"/api/echo", by("-A", "sqlmap/1.8 (https://sqlmap.org)")},
	}
	check := func(way string, want int, nodes []*testkit.Gateway) {
		t.Helper()
		awaitOnAll(t, nodes, 200, "/api/echo", zoe...)
		for target, s := range targets {
			for _, g := range nodes {
				testkit.Eventually(t, testkit.Timeout, func() error {
					if got := curl(t, g, s.path, s.options...); got != want {
						return fmt.Errorf("%s by %s on %s: got %d, want %d", target, way, g.Name, got, want)
					}
					return nil
				})
			}
		}
	}
	check("nothing", 200, nodes[:1])

	for target := range targets {
		if out, code := cli.Combined(t, "ban", "create", target, "--for", "1h", "--reason", "drill", "-c", nodes[0].Config); code != 0 {
			t.Fatalf("ban create %s: exit %d: %s", target, code, out)
		}
	}
	check("the command", 403, nodes)
	for target := range targets {
		if out, code := cli.Combined(t, "ban", "delete", target, "-c", nodes[1].Config); code != 0 {
			t.Fatalf("ban delete %s: exit %d: %s", target, code, out)
		}
	}
	check("the command, and its removal", 200, nodes)

	api := func(g *testkit.Gateway, method, path, body string, want int) {
		t.Helper()
		r, err := http.NewRequest(method, g.AdminURL+path, strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("Authorization", "Bearer "+gateways.OperatorToken)
		r.Header.Set("Content-Type", "application/json")
		resp, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		if resp.StatusCode != want {
			t.Fatalf("%s %s: %d, want %d", method, path, resp.StatusCode, want)
		}
	}
	for target := range targets {
		api(nodes[1], "POST", "/api/v1/bans", fmt.Sprintf(`{"target": %q, "for": "1h", "reason": "drill"}`, target), 201)
	}
	check("the API", 403, nodes)
	for target := range targets {
		api(nodes[2], "DELETE", "/api/v1/bans/"+url.PathEscape(target), "", 204)
	}
	check("the API, and its removal", 200, nodes)

	file := nodes[2]
	var lines []string
	for target := range targets {
		lines = append(lines, fmt.Sprintf("{target: %q, reason: drill, until: 2999-01-01T00:00:00Z}", target))
	}
	reload := func(list string) {
		t.Helper()
		file.WriteConfig(t, bansConfig, map[string]any{"Bans": list})
		if out, code := cli.Combined(t, "reload", "-c", file.Config); code != 0 {
			t.Fatalf("reload: exit %d: %s", code, out)
		}
	}
	reload(strings.Join(lines, ", "))
	check("the file", 403, []*testkit.Gateway{file})
	check("the file of another node", 200, nodes[:1])
	reload("")
	check("the file, and its removal", 200, nodes)
}

package demo

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"sluice/cmd/cli"
)

// demoVariables are the shell variables in tokens.env, which the steps use.
var demoVariables = []struct{ name, token string }{{"ACME", "standard"}, {"GLOBEX", "premium"}, {"ADMIN", "admin"}}

// steps returns the things to try, for the guide and demo.json.
func (d *demo) steps() []demoStep {
	as := func(who, path string) string {
		return fmt.Sprintf(`curl -i -H "Authorization: Bearer $%s" %s%s`, who, d.Gateway, path)
	}
	mcp := func(who, method, params string) string {
		message := fmt.Sprintf(`{"jsonrpc": "2.0", "id": 1, "method": %q, "params": %s}`, method, params)
		return as(who, "/mcp") + ` -H "Content-Type: application/json" -d '` + message + "'"
	}
	last := d.Nodes[len(d.Nodes)-1]
	atLast := ""
	applies := "The new limit applies to the next request"
	if d.Cluster() {
		atLast = ", at another node (" + last.Name + ")"
		applies = "The new limit applies on every node within a second"
	}
	var nodes []string
	for _, n := range d.Nodes {
		nodes = append(nodes, n.Address)
	}
	eachLimit := "sleep 1; for node in " + strings.Join(nodes, " ") + "; do curl -s -o /dev/null -D - " +
		`-H "Authorization: Bearer $ACME" $node/api/items/42 | grep -i x-ratelimit-limit; done`
	contained := os.Getpid() == 1 // the user's shell is outside the container and has no sluice
	steps := []demoStep{
		{
			First:   true,
			Title:   "A request of the tenant acme, which may send 1,000 an hour",
			Command: as("ACME", "/api/items/42"),
			Expect:  "200; the service saw X-Tenant-ID: acme, and X-RateLimit-Remaining counts down",
		},
		{
			First:   true,
			Title:   "Another tenant, in another tier: 5,000 an hour",
			Command: as("GLOBEX", "/api/items/42"),
			Expect:  "200 with X-RateLimit-Limit: 5000",
		},
		{
			Title:   "No token",
			Command: "curl -i " + d.Gateway + "/api/items/42",
			Expect:  "401 with WWW-Authenticate",
		},
		{
			Title:   "No token needed",
			Command: "curl -i " + d.Gateway + "/public/hello",
			Expect:  "200: /public/* has auth: none",
		},
		{
			Title:   "Forging a tenant",
			Command: as("ACME", "/api/items/42") + ` -H "X-Tenant-ID: globex"`,
			Expect:  "200; the service still saw acme",
		},
		{
			Title:   "A missing permission",
			Command: as("ACME", "/api/admin/users"),
			Expect:  "403: the route requires platform:admin",
		},
		{
			Title:   "The platform's admin, who is exempt from limits",
			Command: as("ADMIN", "/api/admin/users"),
			Expect:  "200",
		},
		{
			First:   true,
			Title:   "Spend acme's quota",
			Command: `curl -s -o /dev/null -H "Authorization: Bearer $ACME" "` + d.Gateway + `/api/items/[1-1000]"`,
			Expect:  "nothing to see, for a second or two",
		},
		{
			First:   true,
			Title:   "Over the limit" + atLast,
			Command: fmt.Sprintf(`curl -i -H "Authorization: Bearer $ACME" %s/api/items/42`, last.Address),
			Expect:  "429 with Retry-After, and an explanation_url to open; globex is not affected",
		},
		{
			Title:   "acme asks for its own limits, which costs no quota",
			Command: as("ACME", "/account/api/v1/limits"),
			Expect:  "200 with used, remaining and reset",
		},
		{
			Title:   "The nodes' shares of acme's quota",
			Command: fmt.Sprintf("%s cluster key acme -c %s", d.command(), d.file("sluice.yaml")),
			Expect:  "1000 = used + held + free, and each node's part",
		},
		{
			First:   !contained,
			Title:   "Another limit for acme",
			Command: fmt.Sprintf("%s tenant set acme --requests 20000 -c %s", d.command(), d.file("sluice.yaml")),
			Expect:  "20000/1h; sluice config audit shows who set it",
		},
		{
			Title:   applies,
			Command: eachLimit,
			Expect:  "X-RateLimit-Limit: 20000 from each; what was used stays used",
		},
		{
			First: contained,
			Title: "Another limit by the admin API",
			Command: fmt.Sprintf(`curl -s -X PATCH -H "Authorization: Bearer $(cat %s)" `+
				`-d '{"limit": {"requests": 30000, "per": "1h"}}' %s/api/v1/tenants/acme`, d.Token, d.Admin),
			Expect: "the changed tenant; the API's reference is at " + d.Admin + "/api/v1/reference",
		},
		{
			Title:   applies,
			Command: eachLimit,
			Expect:  "X-RateLimit-Limit: 30000 from each",
		},
		{
			Title:   "A token for any tenant",
			Command: fmt.Sprintf(`curl -s -X POST "%s/token?tenant=umbrella&tier=enterprise"`, d.Issuer),
			Expect:  "access_token, token_type, expires_in",
		},
		{
			Title:   "A request that the service's OpenAPI document does not allow",
			Command: as("GLOBEX", "/api/items") + " -G -d page=last",
			Expect:  "422: page must be an integer",
		},
		{
			Title:   "What acme has used, by endpoint",
			Command: fmt.Sprintf("%s usage --tenant acme --by endpoint -c %s", d.command(), d.file("sluice.yaml")),
			Expect:  "a line for GET /api/items/{id}",
		},
		{
			Title:   "The tools of an MCP server, for acme",
			Command: mcp("ACME", "tools/list", "{}"),
			Expect:  "200 with only search, of three tools; lists cost nothing",
		},
		{
			Title:   "A tool that is not in acme's tier",
			Command: mcp("ACME", "tools/call", `{"name": "export"}`),
			Expect:  "200 with isError, and a reason that a model can read",
		},
		{
			Title:   "The same tool for globex",
			Command: mcp("GLOBEX", "tools/call", `{"name": "export"}`),
			Expect:  "200; it has cost 20 of the quota, and one of 10 calls a day",
		},
	}
	if !d.Cluster() {
		steps = slices.DeleteFunc(steps, func(s demoStep) bool { return strings.Contains(s.Command, " cluster key ") })
	}
	return steps
}

// command returns how to call this binary.
func (d *demo) command() string {
	path, err := exec.LookPath("sluice")
	found, _ := os.Stat(path) // SameFile is false for nil
	executable, _ := os.Executable()
	self, _ := os.Stat(executable)
	if err == nil && os.SameFile(found, self) {
		return "sluice"
	}
	return os.Args[0]
}

// guide prints the first steps, which fit on a screen, and writes all of them to guide.txt.
func (d *demo) guide() error {
	if err := os.WriteFile(d.file("guide.txt"), []byte(d.everything()), 0o600); err != nil {
		return err
	}
	var bold, dim, cyan, reset string
	if cli.IsTerminal(os.Stdout) {
		bold = "\x1b[1m"
		dim = "\x1b[2m"
		cyan = "\x1b[36m"
		reset = "\x1b[0m"
	}
	var b strings.Builder
	fmt.Fprintf(&b, "\n%sThe admin UI, signed in%s  %s%s%s\n", bold, reset, cyan, d.UI, reset)
	fmt.Fprintf(&b, "%sWhat the tenant acme sees%s  %s%s%s\n", bold, reset, cyan, d.Account, reset)
	fmt.Fprintf(&b, "\n%sIn another terminal%s\n%s. %s%s\n", bold, reset, cyan, d.file("tokens.env"), reset)
	for _, s := range d.Steps {
		if s.First {
			fmt.Fprintf(&b, "%s# %s%s\n%s%s%s\n", dim, s.Title, reset, cyan, s.Command, reset)
		}
	}
	fmt.Fprintf(&b, "\nMore to try, and where everything is: %s\nCtrl-C stops everything.\n", d.file("guide.txt"))
	_, err := fmt.Fprint(d.out, b.String())
	return err
}

// everything returns the addresses, all steps and where to look.
func (d *demo) everything() string {
	var b strings.Builder
	fmt.Fprintf(&b, "The admin UI, signed in\n%s\n", d.UI)
	fmt.Fprintf(&b, "What the tenant acme sees: its limits, usage, keys and rejections\n%s\n", d.Account)
	if d.rate > 0 {
		fmt.Fprint(&b, "The tenants hooli, stark and wayne send generated requests.\n")
	}
	fmt.Fprintf(&b, "\n%-8s %-24s %s\n", "", "gateway", "admin")
	for _, n := range d.Nodes {
		fmt.Fprintf(&b, "%-8s %-24s %s\n", n.Name, n.Address, n.Admin)
	}
	if d.Cluster() {
		counts := "The nodes have the counts of quotas: Redis is off, or none answers on 127.0.0.1:6379."
		if d.Redis != "" {
			counts = "Redis on " + d.Redis + " has the counts of quotas."
		}
		fmt.Fprintln(&b, counts)
	}
	fmt.Fprintf(&b, "\nIn another terminal, load the tokens first\n. %s\n", d.file("tokens.env"))
	for i, s := range d.Steps {
		fmt.Fprintf(&b, "\n%d. %s\n%s\n%s\n", i+1, s.Title, s.Command, s.Expect)
	}
	yaml, sluice := d.file("sluice.yaml"), d.command()
	fmt.Fprintf(&b, "\nLook inside\ncurl -s %s/metrics | grep ^sluice_\n", d.Admin)
	accessLog := d.file("access.log")
	if d.Cluster() {
		accessLog = filepath.Join(d.First().data, "access.log")
		fmt.Fprintf(&b, "%s status --verbose -c %s\n", sluice, yaml)
	}
	fmt.Fprintf(&b, "tail -f %s\n\n", accessLog)
	fmt.Fprintf(&b, "Edit %s and save: it is applied at once. %s reload --upgrade -c with it replaces the process.\n",
		yaml, sluice)
	if d.Cluster() {
		fmt.Fprintf(&b, "kill -9 a node ($(cat %s)): the others continue, and it is started again.\n",
			d.Nodes[len(d.Nodes)-1].PIDFile)
	}
	return b.String()
}

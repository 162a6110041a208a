package commands

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	commands "sluice/cmd/cli"
	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
	"sluice/node/admin"
)

const (
	changesToken  = "operator-0123456789abcdef"
	changesConfig = `
node: {data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}", token: ` + changesToken + `}
auth: {api_keys: {}}
tiers: {standard: {requests: 1000, per: 1h}}
services: {app: {upstreams: ["http://127.0.0.1:1", "http://127.0.0.1:2"]}}
routes:
  - {name: items, path: /items/*, service: app, limit: {requests: 10, per: 1m}}
  - {name: export, path: /export, service: app, limit: {requests: 10, per: 1d}}
  - {name: llm, path: /llm, service: app, limit: {budget: 20, per: month, cost: {from: usage, unit: USD, price: 1}}}
`
)

// stateCollections have all that operators can set, with the member that names an object.
var stateCollections = map[string]string{
	"tenants": "id", "tiers": "name", "keys": "id", "address-lists": "name", "security-rules": "name",
	"alert-rules": "name", "bans": "target", "allowances": "target", "bypasses": "id", "captures": "name",
	"silences": "id", "drains": "id", "domains": "name",
}

// policyState has every value of every object by its path, such as tenants/org_1/limit/per.
type policyState map[string]string

func (s policyState) add(path string, value any) {
	if list, ok := value.([]any); ok && slices.ContainsFunc(list, isObject) {
		for i, item := range list {
			s.add(fmt.Sprint(path, "/", i), item)
		}
		return
	}
	object, ok := value.(map[string]any)
	if !ok {
		s[path] = string(must.JSON(value))
	}
	for name, member := range object {
		s.add(path+"/"+name, member)
	}
}

func isObject(value any) bool {
	_, ok := value.(map[string]any)
	return ok
}

func isBelow(path, prefix string) bool { return strings.HasPrefix(path+"/", prefix+"/") }

func (s policyState) has(prefix string) bool {
	return slices.ContainsFunc(slices.Collect(maps.Keys(s)), func(path string) bool { return isBelow(path, prefix) })
}

// decidesKeyStates matches the paths from which the state of a key follows: a suspension, a ban or an allowance.
var decidesKeyStates = regexp.MustCompile(`^tenants/[^/]+(/suspended)?$|^(bans|allowances)/`)

// mayChange reports whether a change that names these paths may change the value at path. It may also fill what it has
// to create on the way to them. + stands for an object that is new.
func (s policyState) mayChange(path string, names []string) bool {
	parts := strings.Split(path, "/")
	object := parts[0] + "/" + parts[1]
	for _, name := range names {
		stamp := slices.Contains([]string{"revision", "updated_at", "updated_by", "source"}, parts[2])
		isNew := name == parts[0]+"/+" && !s.has(object)
		followsFromIt := parts[0] == "keys" && strings.HasPrefix(parts[2], "state") && decidesKeyStates.MatchString(name)
		if isBelow(path, name) || isNew || followsFromIt || (stamp && isBelow(name, object)) {
			return true
		}
		for n := 2; n < len(parts); n++ {
			if parent := strings.Join(parts[:n], "/"); isBelow(name, parent) && !s.has(parent) {
				return true
			}
		}
	}
	return false
}

// changesWorld is a gateway whose state is generated.
type changesWorld struct {
	t      *testing.T
	random *rand.Rand
	url    string
	client *testkit.Client
	state  policyState
	bound  map[string]string // the variables of the current change
}

func (w *changesWorld) read() policyState {
	s := policyState{}
	for collection, id := range stateCollections {
		var page struct{ Items []map[string]any }
		w.client.Get("/api/v1/"+collection+"?limit=1000", testkit.Bearer(changesToken)).Want(200).JSON(&page)
		for _, item := range page.Items {
			s.add(fmt.Sprint(collection, "/", item[id]), item)
		}
	}
	for _, tenant := range changesTenants {
		var account map[string]any
		if r := w.client.Get("/api/v1/tenants/"+tenant+"/account", testkit.Bearer(changesToken)); r.Status != 404 {
			r.Want(200).JSON(&account)
			s.add("accounts/"+tenant, account)
		}
		s["accounts/"+tenant+"/tenant"] = tenant // so that an empty account is no new object
	}
	return s
}

var changesTenants = []string{"org_1", "org_2", "org_3"}

func (w *changesWorld) pick(choices ...string) string { return choices[w.random.IntN(len(choices))] }

var changeVariable = regexp.MustCompile(`\$[a-z]+(-[a-z]+)?`)

// expand replaces the variables of a text. The name of a collection stands for one of its objects, and $who for the id
// or the name of $tenants.
func (w *changesWorld) expand(text string) string {
	return changeVariable.ReplaceAllStringFunc(text, func(variable string) string {
		if _, ok := w.bound[variable]; !ok {
			w.bound[variable] = w.generate(variable[1:])
		}
		return w.bound[variable]
	})
}

func (w *changesWorld) generate(variable string) string {
	switch variable {
	case "n":
		return fmt.Sprint(2 + w.random.IntN(5000))
	case "word":
		return fmt.Sprintf("w%x", w.random.Uint32())
	case "ip":
		return fmt.Sprint("203.0.113.", w.random.IntN(256))
	case "per":
		return w.pick("1m", "6h", "1d")
	case "route":
		return w.pick("items", "export")
	case "date":
		return time.Now().AddDate(0, 0, 3).Format(w.pick(time.DateOnly, "2006-01-02T15:04", time.RFC3339))
	case "who":
		id := w.expand("$tenants")
		name := strings.Trim(w.state["tenants/"+id+"/name"], `"`)
		if name != "" && w.random.IntN(2) == 0 {
			return name
		}
		return id
	}
	ids := []string{"absent"}
	for path := range w.state {
		if parts := strings.Split(path, "/"); parts[0] == variable && parts[2] == stateCollections[variable] {
			ids = append(ids, parts[1])
		}
	}
	if len(ids) > 1 {
		ids = ids[1:]
	}
	slices.Sort(ids)
	return w.pick(ids...)
}

// populate adds random objects of the kinds that changes edit in place.
func (w *changesWorld) populate() {
	const limit = `{"requests": $n, "per": "$per", "window": "fixed", "concurrent": 3, "burst": {"rate": "9/s", "size": 4}}`
	const raise = `{"limit": {"requests": $n}, "until": "$date", "reason": "r"}`
	for _, tenant := range changesTenants {
		w.bound = map[string]string{}
		members := []string{`"name": "$word"`}
		for _, member := range []string{
			`"tier": "gold"`, `"limit": ` + limit,
			`"routes": {"items": ` + limit + `, "export": {"requests": 7}, "llm": {"budget": 12.5, "per": "week"}}`,
			`"raise": ` + raise, `"route_raises": {"items": ` + raise + `, "export": ` + raise + `}`,
			`"suspended": "unpaid"`, `"notes": "n"`, `"billing_id": "cus_$n"`, `"clients": ["$word"]`,
			`"billing_day": 17`,
			`"limits": {"monthly": {"requests": $n, "overage": 9}, "ai": {"budget": 7.5}}`,
		} {
			if w.random.IntN(4) > 0 {
				members = append(members, member)
			}
		}
		for _, call := range [][2]string{
			{"PUT tiers/gold", limit},
			{"PUT tiers/plan", `{"notes": "n", "limits": [{"requests": $n, "per": "1h"},
				{"name": "monthly", "requests": 9000, "per": "month", "overage": 50},
				{"name": "ai", "budget": 20, "unit": "USD", "per": "month", "routes": ["llm"]},
				{"name": "user", "by": "subject", "requests": 50, "per": "1h"},
				{"name": "trial", "mode": "shadow", "requests": 70, "per": "1d"}]}`},
			{"PUT tenants/" + tenant, "{" + strings.Join(members, ",") + "}"},
			{"POST tenants/" + tenant + "/credits", `{"id": "first", "limit": "route:items", "amount": 5, "reason": "r"}`},
			{"POST keys", `{"tenant": "` + tenant + `", "name": "$word", "routes": ["$route"], "addresses": ["$ip"],
				"permissions": ["read"], "expires": "$date", "notes": "n", "limit": ` + limit + `}`},
			{"PUT address-lists/" + tenant, `{"action": "deny", "networks": ["$ip"], "route": "$route", "reason": "r"}`},
			{"PUT security-rules/" + tenant, `{"tenant": "` + tenant + `", "route": "$route", "mode": "detect",
				"threshold": 9, "reason": "r"}`},
		} {
			if out, ok := w.call(call[0], w.expand(call[1]), false); !ok {
				w.t.Fatalf("%s: %s", call[0], out)
			}
		}
	}
	w.state = w.read()
}

// call sends a request such as PUT tiers/gold. A PUT replaces any revision.
func (w *changesWorld) call(request, body string, dry bool) (response string, ok bool) {
	method, path, _ := strings.Cut(request, " ")
	options := []testkit.Option{testkit.Bearer(changesToken), testkit.Body("application/json", []byte(body))}
	if dry && strings.Contains(path, "?") {
		path += "&dry_run=true"
	} else if dry {
		path += "?dry_run=true"
	}
	r := w.client.Do(method, "/api/v1/"+path, options...)
	if r.Status == 428 {
		r = w.client.Do(method, "/api/v1/"+path, append(options, testkit.Header("If-Match", "*"))...)
	}
	return string(r.Body), r.Status < 300
}

func commandTree() *cobra.Command {
	local := func() *cobra.Command { return &cobra.Command{Use: "serve", Run: func(*cobra.Command, []string) {}} }
	return commands.New(commands.Commands{Demo: local(), Serve: local(), Drain: local(), Database: local()})
}

// command runs a command in this process. A dry run that only reports a difference has succeeded.
func (w *changesWorld) command(line, input string, dry bool) (output string, ok bool) {
	root := commandTree()
	args := append(strings.Fields(line), "--admin", w.url, "--token", changesToken)
	args = append(args, "-o", "json")
	if dry {
		args = append(args, "--dry-run")
	}
	var out, notes strings.Builder
	root.SetArgs(args)
	root.SetIn(strings.NewReader(input))
	root.SetOut(&out)
	root.SetErr(&notes)
	if err := root.ExecuteContext(w.t.Context()); err != nil && !errors.Is(err, commands.ErrReported) {
		return err.Error(), false
	}
	if !json.Valid([]byte(out.String())) {
		w.t.Errorf("%s -o json prints %q", line, out.String())
	}
	return out.String(), true
}

// try makes a change with some of its options, and reports whether the state has changed.
func (w *changesWorld) try(c *changeCase, options []string, hasDryRun bool) (changed bool) {
	w.bound = map[string]string{}
	names, texts := strings.Fields(w.expand(c.names)), []string{}
	for _, option := range options {
		text, named, _ := strings.Cut(w.expand(option), " => ")
		texts = append(texts, text)
		for name := range strings.FieldsSeq(named) {
			names = append(names, w.expand(c.object)+"/"+name)
		}
	}
	line, input, send := w.expand(c.line)+" "+strings.Join(texts, " "), w.expand(c.input), w.command
	if c.isCall() {
		line, send = w.expand(c.line), w.call
		input = "{" + strings.Trim(input+","+strings.Join(texts, ","), ",") + "}"
	}
	if who := w.bound["$who"]; who != "" && who != w.bound["$tenants"] {
		line = withByName(line, c.isCall())
	}
	var foretold string
	var wouldSucceed bool
	if hasDryRun {
		foretold, wouldSucceed = send(line, input, true)
		if !maps.Equal(w.state, w.read()) {
			w.t.Errorf("the dry run of %s %s has changed something", line, input)
		}
	}
	out, ok := send(line, input, false)
	if hasDryRun && (ok != wouldSucceed || !foretells(foretold, out)) {
		w.t.Errorf("%s %s: the dry run says\n%s\nand the real run\n%s", line, input, foretold, out)
	}
	before := w.state
	w.state = w.read()
	both := maps.Clone(before)
	maps.Copy(both, w.state)
	for path := range both {
		if before[path] == w.state[path] {
			continue
		}
		changed = true
		if !ok || !before.mayChange(path, names) {
			w.t.Errorf("%s %s has changed %s from %s to %s", line, input, path, before[path], w.state[path])
		}
	}
	if !ok {
		w.t.Logf("%s %s: %.300s", line, input, out)
	}
	return changed
}

// withByName returns a command or a call that says that its tenant is a name.
func withByName(line string, isCall bool) string {
	switch {
	case isCall:
		return line + "?by_name=true"
	case strings.HasPrefix(line, "tenant resume "): // it has no such flag, because it takes a bare name
		return line
	}
	return line + " --by-name"
}

// decidedLater matches the members of a response that only the real run decides.
var decidedLater = regexp.MustCompile(`/(id|name|key|revision|at|(updated|created)_\w+|since|until|expires|request_id)$`)

func foretells(dry, real string) bool {
	var values [2]policyState
	for i, text := range []string{dry, real} {
		var value any
		if json.Unmarshal([]byte(text), &value) != nil {
			return strings.HasPrefix(real, dry)
		}
		values[i] = policyState{}
		values[i].add("", value)
		maps.DeleteFunc(values[i], func(path, _ string) bool { return decidedLater.MatchString(path) })
	}
	return maps.Equal(values[0], values[1])
}

// TestAChangeChangesOnlyWhatItNames makes every change of changeCases in generated states, with each of its options and
// with random ones. What it does not name stays, a refused change changes nothing, and a dry run says what the real
// run does. The test fails for a call, a command or a flag that changeCases lacks.
func TestAChangeChangesOnlyWhatItNames(t *testing.T) {
	t.Parallel()
	g := testkit.StartGateway(t, changesConfig, nil)
	w := &changesWorld{
		t: t, random: rand.New(rand.NewPCG(long.Seed(t, 1), 0)), url: g.AdminURL, client: testkit.NewClient(t, g.AdminURL),
	}
	dryRuns := checkCasesAreComplete(t)
	effective := map[*changeCase]bool{}
	for round := range 1 + long.Size(1, 10) { // the first one has no random options
		w.populate()
		for _, c := range changeCases {
			tries := [][]string{nil}
			for _, option := range c.options {
				if round == 0 {
					tries = append(tries, []string{option})
				} else if w.random.IntN(3) == 0 {
					tries[0] = append(tries[0], option)
				}
			}
			for _, options := range tries {
				effective[c] = w.try(c, options, dryRuns[c]) || effective[c]
			}
		}
	}
	for _, c := range changeCases {
		if !effective[c] && c.names+c.object != "" && !c.mayDoNothing {
			t.Errorf("%s has never changed anything", c.line)
		}
	}
}

// checkCasesAreComplete compares changeCases with the API's document and the commands. It returns those with a dry run.
func checkCasesAreComplete(t *testing.T) map[*changeCase]bool {
	dryRuns := map[*changeCase]bool{}
	casesOf := func(name string, form string, hasDryRun bool) (words []string) {
		matches := regexp.MustCompile(form).MatchString
		for _, c := range changeCases {
			if matches(c.line) {
				dryRuns[c] = hasDryRun
				words = append(words, strings.FieldsFunc(c.line+" "+strings.Join(c.options, " "), func(r rune) bool {
					return r == ' ' || r == '='
				})...)
			}
		}
		if words == nil && !changesNoPolicy.MatchString(name) {
			t.Errorf("%s is neither in changeCases nor in changesNoPolicy", name)
		}
		return words
	}
	var document struct {
		Paths map[string]map[string]json.RawMessage
	}
	must.Do(json.Unmarshal(admin.Document(), &document))
	for path, operations := range document.Paths {
		for method, operation := range operations {
			name := strings.ToUpper(method) + " " + strings.TrimPrefix(path, "/api/v1/")
			form := regexp.MustCompile(`\{\w+\}`).ReplaceAllString(name, `[^/]+`)
			casesOf(name, "^"+form+"$", strings.Contains(string(operation), `"dry_run"`))
		}
	}
	for commands := []*cobra.Command{commandTree()}; len(commands) > 0; commands = commands[1:] {
		cmd := commands[0]
		commands = append(commands, cmd.Commands()...)
		if cmd.HasSubCommands() {
			continue
		}
		name := strings.TrimPrefix(cmd.CommandPath(), "sluice ")
		words := casesOf(name, "^"+name+"( |$)", cmd.Flag("dry-run") != nil)
		cmd.LocalNonPersistentFlags().VisitAll(func(f *pflag.Flag) {
			hasCase := slices.Contains(words, "--"+f.Name)
			if words != nil && !hasCase && !f.Hidden && !slices.Contains(flagsWithoutSetting, f.Name) {
				t.Errorf("changeCases lacks %s --%s", name, f.Name)
			}
		})
	}
	return dryRuns
}

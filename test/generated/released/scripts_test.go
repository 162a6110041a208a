package released

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
	"sluice/test/internal/releases"
)

// TestReleasedScriptsKeepWorking plays generated scripts with a release and with this version. Exit codes, statuses,
// JSON and the state after each step must be the same, but for added members and the listed corrections.
func TestReleasedScriptsKeepWorking(t *testing.T) {
	t.Parallel()
	commits := long.Size([]string{testkit.LastRelease}, testkit.Releases)
	for _, commit := range commits {
		testkit.Released(t, commit)
	}
	tally := map[string]int{}
	for seed := range long.Seeds(t, long.Plan{First: 1, Count: 6, Share: 0.6}) {
		commit := commits[seed%uint64(len(commits))]
		t.Run(fmt.Sprintf("%s,seed=%d", commit, seed), func(t *testing.T) {
			compareScript(t, slices.Index(testkit.Releases, commit), seed, tally)
		})
	}
	for _, what := range slices.Sorted(maps.Keys(tally)) {
		t.Logf("%5d %s", tally[what], what)
	}
}

// compareScript plays one script until the states of the two gateways differ, and counts its steps by their result.
func compareScript(t *testing.T, release int, seed uint64, tally map[string]int) {
	then := startScripted(t, testkit.Released(t, testkit.Releases[release]), release)
	now := startScripted(t, testkit.Sluice(t), release)
	before := now.state()
	var played []string
	for _, step := range generateScript(seed, release) {
		played = append(played, step.String())
		d := &difference{step: step, before: before, then: then.play(step), now: now.play(step), changed: now.state()}
		d.known, d.isName = before.knows(step.tenant)
		before = d.changed
		ofState := then.state().differs(d.changed)
		ofResult := d.then.differs(d.now)
		if ofState == "" && ofResult == "" {
			tally["steps with the same result"]++
			continue
		}
		if c := correctionOf(release, d); c != nil {
			tally["corrected: "+c.wrong]++
		} else {
			t.Errorf("no correction explains: %s\n%s %s\nthen: %s\nnow: %s\nafter:\n%s",
				step, ofResult, ofState, d.then.messages, d.now.messages, strings.Join(played, "\n"))
		}
		if ofState != "" {
			return
		}
	}
}

const (
	scriptToken  = "script-token-script-token-script-token"
	scriptConfig = `
node: {name: gw-1, data_dir: "{{.Dir}}/data", drain_timeout: 1s}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}", token: ` + scriptToken + `}
auth: {api_keys: {}}
tiers:
  standard: {requests: 1000, per: 1h}
  premium: {requests: 5000, per: 1h}
  monthly: {requests: 10000, per: {{if .Calendar}}month{{else}}30d{{end}}}
limits: {default_tier: standard}
services: {app: {upstreams: ["{{.Upstream}}"]}}
routes: [{path: /*, service: app{{if .Costs}}, limit: {budget: 1000000, cost: {from: "header:X-Cost"}}{{end}}}]
waf: {mode: off}
`
	costOfRequest = 1234
)

// scripted is a gateway, and the command line of its version.
type scripted struct {
	*testkit.Gateway
	t       *testing.T
	binary  string
	payer   testkit.Option // the key of the metered requests; nil: none was sent
	metered int            // their number
}

func startScripted(t *testing.T, binary string, release int) *scripted {
	up := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("X-Cost", fmt.Sprint(costOfRequest))
	}))
	t.Cleanup(up.Close)
	vars := map[string]any{"Upstream": up.URL, "Calendar": release >= releases.V02, "Costs": release >= releases.V03}
	g := testkit.StartGatewayWith(t, testkit.Command{Path: binary}, scriptConfig, vars)
	s := &scripted{Gateway: g, t: t, binary: binary}
	for _, id := range slices.Sorted(maps.Keys(scriptTenants)) {
		s.call("PUT", "tenants/"+id, scriptTenants[id]).Want(http.StatusCreated)
	}
	return s
}

func (s *scripted) call(method, path, body string) *testkit.Response {
	options := []testkit.Option{testkit.Bearer(scriptToken), testkit.Header("Connection", "close")}
	if body != "" {
		options = append(options, testkit.Body("application/json", []byte(body)))
	}
	return testkit.NewClient(s.t, s.AdminURL).Do(method, "/api/v1/"+path, options...)
}

// scriptResult is what a script sees of a step.
type scriptResult struct {
	code     int // exit code or status
	json     any // nil after a failure
	messages string
	sentCost any // of all metered requests, as the service has stated it
}

func (r scriptResult) ok() bool { return r.code == 0 || r.code/100 == 2 }

// differs describes the first difference that a script written for r would notice, or returns "".
func (r scriptResult) differs(now scriptResult) string {
	if r.code != now.code {
		return fmt.Sprintf("code %d, now %d", r.code, now.code)
	}
	if r.json == nil {
		return ""
	}
	return releases.Lost("result", r.json, now.json)
}

func (s *scripted) play(step scriptStep) (r scriptResult) {
	var output []byte
	if method, path, body, isCall := step.call(); isCall {
		response := s.call(method, path, body)
		output = response.Body
		r = scriptResult{code: response.Status, messages: string(output)}
	} else if step.text == meteredRequests {
		return s.sendMetered()
	} else {
		args, input := step.command()
		if args[0] != "config" && !step.has("tenant delete") { // the first releases have no JSON for these
			args = append(args, "-o", "json")
		}
		output, r.messages, r.code = s.run(input, args...)
	}
	if r.ok() && json.Unmarshal(output, &r.json) == nil {
		removeVolatile(r.json)
	}
	return r
}

func (s *scripted) run(input string, args ...string) (output []byte, messages string, code int) {
	var stderr bytes.Buffer
	cmd := exec.Command(s.binary, append(args, "-c", s.Config)...)
	cmd.Stdin = strings.NewReader(input)
	cmd.Stderr = &stderr
	output, err := cmd.Output()
	if cmd.ProcessState == nil {
		s.t.Fatal(err)
	}
	return output, stderr.String(), cmd.ProcessState.ExitCode()
}

// sendMetered sends a request, and returns the cost of all such requests in the usage report.
func (s *scripted) sendMetered() scriptResult {
	if s.payer == nil {
		var made struct{ Key string }
		s.call("POST", "keys", `{"tenant": "payer", "name": "app"}`).Want(http.StatusCreated).JSON(&made)
		s.payer = testkit.Header("X-API-Key", made.Key)
	}
	client := s.Client(s.t)
	testkit.Await(s.t, "the key is known", func() bool { return client.Get("/", s.payer).Status == http.StatusOK })
	s.metered++
	var report struct {
		Total struct {
			Requests int
			Cost     map[string]float64
		}
	}
	testkit.Await(s.t, "the request is counted", func() bool {
		s.call("GET", "usage/report?tenant=payer&from=2026-01-01", "").Want(http.StatusOK).JSON(&report)
		return report.Total.Requests >= s.metered
	})
	return scriptResult{json: report.Total.Cost["units"], sentCost: float64(s.metered * costOfRequest)}
}

// removeVolatile removes the members that differ between two runs of one version. Of usage it keeps nothing, because
// limits apply a moment after a change.
func removeVolatile(value any) {
	switch v := value.(type) {
	case map[string]any:
		if v["tenant"] != nil { // a key or a bypass, whose id is random
			delete(v, "id")
		}
		if v["window"] == "sliding" { // the default, which later versions write out
			delete(v, "window")
		}
		if reason, ok := v["state_reason"].(string); ok { // the two gateways may have begun a ban in different seconds
			v["state_reason"] = timeInText.ReplaceAllString(reason, "TIME")
		}
		if _, isUsage := v["policy"]; isUsage {
			clear(v)
		}
		for _, name := range strings.Fields(`key prefix revision created_at updated_at at since until last_used last_seen
			tier_source applied unknown`) {
			delete(v, name)
		}
		if v["tenant"] != nil {
			delete(v, "tier") // the one that applies at this moment
		}
		for _, member := range v {
			removeVolatile(member)
		}
	case []any:
		for _, element := range v {
			removeVolatile(element)
		}
	}
}

var timeInText = regexp.MustCompile(`\d{4}-\d\d-\d\dT[\d:]+Z`)

// scriptState has what sluice config export prints, and the lists that it lacks.
type scriptState map[string]any

func (s *scripted) state() scriptState {
	output, messages, code := s.run("", "config", "export")
	state := map[string]any{}
	if err := yaml.Unmarshal(output, &state); err != nil || code != 0 {
		s.t.Fatalf("export: exit code %d, %v: %s", code, err, messages)
	}
	for _, collection := range []string{"keys", "bans", "allowances", "bypasses"} {
		var list struct{ Items []any }
		s.call("GET", collection, "").Want(http.StatusOK).JSON(&list)
		state[collection] = list.Items
	}
	removeVolatile(state)
	return state
}

func (s scriptState) tenants() map[string]any {
	tenants, _ := s["tenants"].(map[string]any)
	return tenants
}

// knows reports whether a text is the id of a tenant with settings or keys, and whether it is a tenant's name.
func (s scriptState) knows(text string) (isID, isName bool) {
	for id, settings := range s.tenants() {
		members, _ := settings.(map[string]any)
		name, _ := members["name"].(string)
		isID = isID || id == text
		isName = isName || strings.EqualFold(name, text)
	}
	for _, key := range s["keys"].([]any) {
		isID = isID || key.(map[string]any)["tenant"] == text
	}
	return isID, isName
}

// differs describes the first difference from the state of this version, or returns "".
func (s scriptState) differs(now scriptState) string {
	for name, value := range now {
		list, isList := value.([]any)
		if !isList {
			if added := releases.Lost("in this version's "+name, value, s[name]); added != "" {
				return added
			}
		} else if was := len(s[name].([]any)); was != len(list) {
			return fmt.Sprintf("%d %s, now %d", was, name, len(list))
		}
	}
	if !slices.Equal(slices.Sorted(maps.Keys(s.tenants())), slices.Sorted(maps.Keys(now.tenants()))) {
		return "other tenants have settings"
	}
	return releases.Lost("state", map[string]any(s), map[string]any(now))
}

package telemetry

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"sluice/conf"
	"sluice/internal/testkit"
)

// The tests use the shipped rules of Prometheus and sluice with shorter times: minutes become seconds, and an alert
// has to be active for at most three seconds before it is sent.
var (
	durations = regexp.MustCompile(`\b(for:?|keep_firing_for:) (\d+)m\b`)
	windows   = strings.NewReplacer("[5m]", "[5s]", "offset 5m", "offset 1m", "interval: 1m", "interval: 1s")
)

func shortenTimes(rules string) string {
	return durations.ReplaceAllStringFunc(rules, func(text string) string {
		m := durations.FindStringSubmatch(text)
		minutes, _ := strconv.Atoi(m[2]) // the expression takes digits alone
		return fmt.Sprintf("%s %ds", m[1], min(minutes, 3))
	})
}

// defaultRules returns the default rules of sluice with shorter times, for its configuration.
func defaultRules() string {
	var b strings.Builder
	for _, name := range slices.Sorted(maps.Keys(conf.DefaultAlertRules)) {
		rule := shortenTimes(conf.DefaultAlertRules[name])
		soon := strings.Replace(rule, "severity", "over 5s severity", 1)
		if _, err := conf.ParseAlertRule(name, soon); err == nil { // the rule is about requests
			rule = soon
		}
		if name == "latency_rise" { // a busy machine raises it, so package node tests it in simulated time
			rule = conf.AlertOff
		}
		fmt.Fprintf(&b, "    %s: %q\n", name, rule)
	}
	return b.String()
}

// slowRules matches the rules that a busy machine would trigger.
var slowRules = regexp.MustCompile(`(?s)      - alert: (SluiceOverheadHigh|SluiceRedisSlow|SluiceLatencyRise)\n.*?\n(      - alert|\z)`)

// startMonitoring starts an Alertmanager, and a Prometheus that scrapes the nodes, with the shipped configurations.
func (n *incidentCluster) startMonitoring() {
	var addresses []string
	for _, g := range n.nodes {
		addresses = append(addresses, strings.TrimPrefix(g.AdminURL, "http://"))
	}
	dir, manager, prometheus := n.t.TempDir(), testkit.FreeAddr(n.t), testkit.FreeAddr(n.t)
	n.alertmanager = "http://" + manager
	shipped := func(name string) string {
		text, err := os.ReadFile(filepath.Join(testkit.Root(n.t), "deploy/prometheus", name))
		if err != nil {
			n.t.Fatal(err)
		}
		return string(text)
	}
	write := func(name, text string) {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			n.t.Fatal(err)
		}
	}
	write("alertmanager.yaml", shipped("alertmanager.yaml"))
	rules := windows.Replace(shortenTimes(shipped("rules.yaml")))
	for slowRules.MatchString(rules) {
		rules = slowRules.ReplaceAllString(rules, "$2")
	}
	write("rules.yaml", rules)
	config := shipped("prometheus.yaml")
	for old, new := range map[string]string{
		"15s": "1s", `"gw-1:9090", "gw-2:9090", "gw-3:9090"`: `"` + strings.Join(addresses, `", "`) + `"`, "alertmanager:9093": manager,
	} {
		if !strings.Contains(config, old) {
			n.t.Fatalf("prometheus.yaml has no %s", old)
		}
		config = strings.ReplaceAll(config, old, new)
	}
	write("prometheus.yaml", config)
	testkit.Start(n.t, testkit.Command{Path: "prometheus-alertmanager", Dir: dir, Args: []string{
		"--config.file=alertmanager.yaml", "--storage.path=" + dir, "--web.listen-address=" + manager, "--cluster.listen-address=",
	}}).WaitReady(n.alertmanager + "/-/ready")
	testkit.Start(n.t, testkit.Command{Path: "prometheus", Dir: dir, Args: []string{
		"--config.file=prometheus.yaml", "--storage.tsdb.path=data", "--web.listen-address=" + prometheus,
	}}).WaitReady("http://" + prometheus + "/-/ready")
}

// page is an alert in the Alertmanager.
type page struct{ Labels, Annotations map[string]string }

// pages returns the alerts that would call a person, separately for sluice and Prometheus. Their keys are the names
// of sluice's rules, or the name of the alert if only Prometheus has it.
func (n *incidentCluster) pages() (own, prometheus map[string]page, err error) {
	resp, err := http.Get(n.alertmanager + "/api/v2/alerts?inhibited=false")
	if err != nil {
		return nil, nil, err
	}
	defer resp.Body.Close()
	var all []page
	own, prometheus = map[string]page{}, map[string]page{}
	err = json.NewDecoder(resp.Body).Decode(&all)
	for _, p := range all {
		switch name := p.Labels["alertname"]; {
		case p.Labels["rule"] != "":
			prometheus[p.Labels["rule"]] = p
		case strings.HasPrefix(name, "Sluice"):
			prometheus[name] = p
		default:
			own[name] = p
		}
	}
	return own, prometheus, err
}

// awaitPages waits until sluice and Prometheus have alerts of exactly these rules, and logs when each came.
func (n *incidentCluster) awaitPages(t *testing.T, rules ...string) (own, prometheus map[string]page) {
	t.Helper()
	slices.Sort(rules)
	began, seen := time.Now(), map[string]string{}
	testkit.Eventually(t, testkit.Timeout, func() (err error) {
		if own, prometheus, err = n.pages(); err != nil {
			return err
		}
		for by, list := range map[string]map[string]page{"": own, " by Prometheus": prometheus} {
			for rule := range list {
				if seen[rule+by] == "" {
					seen[rule+by] = time.Since(began).Round(time.Second / 10).String()
				}
			}
		}
		a, b := slices.Sorted(maps.Keys(own)), slices.Sorted(maps.Keys(prometheus))
		if !slices.Equal(a, rules) || !slices.Equal(b, rules) {
			return fmt.Errorf("sluice has alerts of %v, Prometheus of %v, want %v", a, b, rules)
		}
		return nil
	})
	if len(rules) > 0 {
		t.Logf("alerts after %v", seen)
	}
	return own, prometheus
}

package alert

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"sluice/conf"
)

// prometheusRule is the equivalent of a default rule in Prometheus. In the expression, BOUND stands for the
// rule's operator and value.
type prometheusRule struct {
	rule, name, expr, summary string
	labels                    string // labels of the alert that its command contains
	keep                      bool   // it keeps firing for as long as the default rule needs to clear
}

// shareExpr returns an expression for the share of requests that match of, by labels.
func shareExpr(by, of, among, counted string) string {
	sum := "sum by (" + by + ")"
	return fmt.Sprintf("%s (rate(%s[5m])) / %s (rate(%s[5m])) BOUND\nand %s (increase(%s[5m])) >= 20", sum, of, sum, among, sum, counted)
}

// The requests without health checks, as the file records them.
const (
	apiRate    = "sluice:api_requests:rate5m"
	apiCount   = "sluice:api_requests:increase5m"
	apiRateDay = "sluice:api_requests:rate1d"
)

// trafficExpr is 0 for nodes that have got only health checks since their start.
const trafficExpr = "(sum(" + apiRate + ") or 0 * sum(rate(sluice_requests_total[5m]))) / sum(sluice:requests:usual) BOUND\n" +
	"and sum(sluice:requests:usual) * 300 >= 20"

// Parts of the expressions that compare with the last day.
const (
	refused = `sluice_route_refusals_total{status="401"}`
	enough  = "and sum(" + apiCount + ") >= 20"
)

// otherErrors returns the share of 4xx in a time range, without refused credentials and exceeded limits.
func otherErrors(over, all string) string {
	return "((sum(rate(sluice_requests_total{class=\"4xx\"}" + over + ")) or vector(0)) - (sum(rate(sluice_route_refusals_total{status=~\"401|429\"}" + over +
		")) or vector(0))) / sum(" + all + ")"
}

func failedShare(over string) string {
	const sum = "sum by (tenant, route) (rate(sluice_tenant_route_requests_total"
	return sum + `{class="5xx"}` + over + ")) / " + sum + over + "))"
}

func p95Of(over string) string {
	return "histogram_quantile(0.95, sum by (le, route) (rate(sluice_request_seconds_bucket{route!=\"none\"}" + over + ")))"
}

// The counts of customers outlast the gap in which another node begins to evaluate.
const (
	cutOffCustomers = "last_over_time(sluice_outage_cut_off[1m])"
	votingCustomers = "last_over_time(sluice_outage_voters[1m])"
)

// reportersOfLoss lists the nodes that report the alert's node as lost. Prometheus may scrape both sides of a partition.
const reportersOfLoss = `{{ range $i, $s := printf "sluice_alert_signal{kind='node_lost',about=%q}" $labels.about` +
	` | query | sortByLabel "instance" }}{{ if $i }}, {{ end }}{{ $s.Labels.instance }}{{ end }}`

var prometheusRules = []prometheusRule{
	{"outage", "SluiceOutage", "max(" + cutOffCustomers + " / " + votingCustomers + " BOUND\nand " + cutOffCustomers + " >= " + strconv.Itoa(leastCutOff) + ")",
		"{{ $value | humanizePercentage }} of the customers that are usually answered get no answer", "", true},
	{"error_rate", "SluiceHighErrorRate", "sum by (service, route) (" + apiRate + `{class="5xx"}) / sum by (service, route) (` + apiRate + ") BOUND\n" +
		"and sum by (service, route) (" + apiCount + ") >= 20\n" +
		"and sum by (service, route) (" + apiRate + `{class="5xx"}) * 300 >= ` + strconv.Itoa(leastFailures),
		"route {{ $labels.route }} fails with 5xx for {{ $value | humanizePercentage }} of requests", "route", true},
	{"tenant_errors", "SluiceTenantErrors", shareExpr("tenant, route", `sluice_tenant_route_requests_total{class="5xx"}`,
		"sluice_tenant_route_requests_total", "sluice_tenant_route_requests_total"),
		"tenant {{ $labels.tenant }} is affected: route {{ $labels.route }} fails with 5xx for {{ $value | humanizePercentage }} of its requests", "tenant route", true},
	{"operation_errors", "SluiceOperationErrors", shareExpr("service, operation", `sluice_operation_requests_total{class="5xx"}`,
		"sluice_operation_requests_total", "sluice_operation_requests_total"),
		"{{ $labels.operation }} of service {{ $labels.service }} fails with 5xx for {{ $value | humanizePercentage }} of requests", "operation", true},
	{"p99", "SluiceSlowResponses", "histogram_quantile(0.99, sum by (le, route) (rate(sluice_request_seconds_bucket{route!=\"none\"}[5m]))) BOUND\n" +
		"and sum by (route) (increase(sluice_request_seconds_count[5m])) >= 20",
		"route {{ $labels.route }} takes {{ $value | humanizeDuration }} at p99", "route", true},
	{"error_rise", "SluiceErrorsRise", failedShare("[5m]") + "\n/ clamp_min(" + failedShare("[1d] offset 5m") + "\nor 0 * " +
		failedShare("[5m]") + ", 0.002) BOUND\n" +
		`and sum by (tenant, route) (increase(sluice_tenant_route_requests_total{class="5xx"}[5m])) >= 5`,
		"tenant {{ $labels.tenant }} is affected: route {{ $labels.route }} fails with 5xx at least {{ $value | humanize }} times as often as usual", "tenant route", false},
	{"latency_rise", "SluiceLatencyRise", p95Of("[5m]") + "\n/ clamp_min(" + p95Of("[1d] offset 5m") + ", 0.05) BOUND\n" +
		"and sum by (route) (increase(sluice_request_seconds_count[5m])) >= 20",
		"route {{ $labels.route }} takes at least {{ $value | humanize }} times as long as usual at p95", "route", false},
	{"traffic_high", "SluiceTrafficHigh", trafficExpr, "traffic is {{ $value | humanizePercentage }} of what is usual at this hour", "", true},
	{"traffic_low", "SluiceTrafficLow", trafficExpr, "traffic is {{ $value | humanizePercentage }} of what is usual at this hour", "", true},
	{"client_errors", "SluiceClientErrors", otherErrors("[5m]", apiRate) + "\n- " + otherErrors("[1d] offset 5m", apiRateDay) + " BOUND\n" + enough,
		"requests that count as 4xx have risen by {{ $value | humanizePercentage }} of all requests: " +
			"they were rejected, or their clients gave up or waited for their slots", "", true},
	{"auth_rise", "SluiceAuthRise", "sum(rate(" + refused + "[5m])) * 60\n" +
		"/ clamp_min((sum(rate(" + refused + "[1d] offset 5m)) or vector(0)) / sum(" + apiRateDay + ")" +
		" * sum(" + apiRate + ") * 60, 5) BOUND",
		"requests are rejected with 401 at least {{ $value | humanize }} times as often as before", "", true},
	{"auth_failures", "SluiceAuthFailures", "sum(rate(" + refused + "[5m])) / sum(" + apiRate + ") BOUND\nand sum(" + apiCount + ") >= 10",
		"{{ $value | humanizePercentage }} of the requests are rejected with 401", "", true},
	{"limit_violations", "SluiceLimitViolations", shareExpr("tenant", `sluice_tenant_responses_total{status="429"}`,
		"sluice_tenant_responses_total", "sluice_tenant_responses_total"),
		"{{ $value | humanizePercentage }} of the requests of tenant {{ $labels.tenant }} exceed a rate limit (429)", "tenant", true},
	{"upstream_down", "SluiceUpstreamDown", `sum by (service, upstream) (sluice_upstream_state{state!="healthy"}) BOUND`,
		"upstream {{ $labels.upstream }} of service {{ $labels.service }} is down for {{ $value }} of the nodes", "", false},
	{"node_lost", "SluiceNodeLost", signalOf("max by (about)", "node_lost"), reportersOfLoss + " cannot reach node {{ $labels.about }}", "", false},
	{"redis_down", "SluiceRedisDown", "count(sluice_redis_up == 0) BOUND", "{{ $value }} of the nodes cannot use Redis", "", false},
	{"store_down", "SluiceStoreDown", "count by (engine) (sluice_store_up == 0) BOUND",
		"{{ $value }} of the nodes cannot use the database ({{ $labels.engine }}), so changes are rejected there", "", false},
	{"certificate", "SluiceCertificateExpiring",
		`min by (name) (label_replace(sluice_alert_signal{kind="certificate"}, "name", "$1", "about", "(.*)")) BOUND`,
		"the certificate of {{ $labels.name }} or its chain expires in {{ $value | humanizeDuration }}", "", false},
	{"certificate_expired", "SluiceCertificateExpired", signalOf("sum by (about)", CertificateExpired),
		"clients get the expired certificate of {{ $labels.about }} from {{ $value }} of the nodes", "", true},
	{"acme", "SluiceCertificateNotIssued", signalOf("max by (about)", "acme"),
		"ACME orders of a certificate for {{ $labels.about }} fail ({{ $value }} in a row)", "", false},
	{"domain_given_up", "SluiceDomainGivenUp", signalOf("max by (about)", "domain_given_up"),
		"the domain {{ $labels.about }} was given up, because it does not lead to the gateway", "", false},
	{"billing", "SluiceUsageNotBilled", signalOf("max by (about)", "billing"),
		"usage does not reach a billing system: {{ $labels.about }}", "", false},
	{"billing_id", "SluiceBillingIDMissing", signalOf("max by (about)", "billing_id"),
		"usage waits for the billing ids of its tenants: {{ $labels.about }}", "", false},
	{"disk", "SluiceDiskFilling", "max by (instance, path) (sluice_disk_used_ratio) BOUND",
		"the disk of {{ $labels.path }} on {{ $labels.instance }} is {{ $value | humanizePercentage }} full", "path", true},
	{"attacks", "SluiceAttacks", signalOf("sum", "attacks"), "the firewall and bans stop at least {{ $value }} requests a minute", "", true},
	{"bans", "SluiceManyBans", signalOf("max", "bans"), "the detector banned {{ $value }} addresses within ten minutes", "", true},
	{"credential_banned", "SluiceCredentialBanned", signalOf("max by (about)", "credential_banned"),
		"the detector banned the credential {{ $labels.about }}: it is rejected on all routes", "", false},
	{"credential_banned", "SluiceCredentialSuspected", signalOf("max by (about)", CredentialSuspected),
		"the credential {{ $labels.about }} has many firewall findings, and the detector has not banned it: ban it if they are attacks", "target", false},
	{"bypass", "SluiceBypassStaysOn", signalOf("max by (about)", "bypass"),
		"rate limits have been bypassed for {{ $value | humanizeDuration }} ({{ $labels.about }})", "", false},
	{"memory", "SluiceMemoryFilling", signalOf("max by (instance)", "memory"), "node {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its memory", "", true},
	{"open_files", "SluiceOpenFiles", signalOf("max by (instance)", "open_files"),
		"node {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its file descriptors", "", true},
	{"config_refused", "SluiceConfigRejected", "1 - sluice_config_last_reload_success BOUND",
		"node {{ $labels.instance }} rejected the new configuration, so the previous one stays in force", "", false},
	{"config_drift", "SluiceConfigDrift",
		"count by (version) (count by (version, hash) (sluice_config_info unless on (instance) sluice_config_last_reload_success == 0)) - 1 BOUND\n" +
			`unless on () sluice_degraded{what="limits differ"}`,
		"the nodes of version {{ $labels.version }} have different configurations", "", false},
	{"logs_dropped", "SluiceLogsDropped", "rate(sluice_log_dropped_total[5m]) BOUND", "the log {{ $labels.sink }} drops lines", "", false},
	{"limits_alone", "SluiceLimitsAlone", signalOf("sum", "limits_alone"), "{{ $value }} of the nodes cannot share quotas with the cluster: each admits only its own share or, in strict mode, nothing", "", false},
	{"limits_lost", "SluiceLimitsLost", `sum (sluice_alert_signal{kind="degraded",about="` + LostCounts + `"}) BOUND`,
		(&Alert{Kind: LimitsLost}).Summary(), "", false},
	{"budget", "SluiceBudgetNearlySpent", "max by (tenant, limit) (sluice_budget_used_ratio) BOUND",
		"tenant {{ $labels.tenant }} has spent {{ $value | humanizePercentage }} of the budget {{ $labels.limit }}", "tenant", false},
	{"degraded", "SluiceDegraded", signalOf("sum by (about)", "degraded"),
		"the component {{ $labels.about }} reports a problem on {{ $value }} of the nodes", "", false},
}

func signalOf(sum, kind string) string {
	return sum + ` (sluice_alert_signal{kind="` + kind + `"}) BOUND`
}

// text returns the rule as it is in the file, made from the default rule of the same name.
func (p *prometheusRule) text(t *testing.T) string {
	r, err := conf.ParseAlertRule(p.rule, conf.DefaultAlertRules[p.rule])
	if err != nil {
		t.Fatalf("%s: %v", p.rule, err)
	}
	op := ">"
	if r.Fire.Below {
		op = "<"
	}
	a := Alert{Kind: r.Kind, Value: r.Fire.Value, Labels: map[string]string{}}
	for _, label := range strings.Fields(p.labels) {
		a.Labels[label] = "LABEL-" + label // a placeholder without characters that would end the surrounding quotes
	}
	a.hasOwnQueues = a.Kind == ClientErrors // a command for 5xx asks Prometheus about them, below
	if strings.Contains(p.expr, CredentialSuspected) {
		a.Kind = CredentialSuspected
	}
	// A quote in a target is escaped, because without it the command would ban somebody else.
	command := strings.ReplaceAll(a.Command(), "LABEL-target", `'{{ reReplaceAll "'" "'\\''" $labels.about }}'`)
	for label := range a.Labels {
		command = strings.ReplaceAll(command, "LABEL-"+label, `'{{ reReplaceAll "'" "" $labels.`+label+` }}'`)
	}
	if a.isAboutFailures() {
		command += `{{ if query "sluice_outcomes_total{outcome='own_queue'}" }} --grep '` + notOwnQueuePattern + `'{{ end }}`
	}
	var b strings.Builder
	fmt.Fprintf(&b, "      - alert: %s\n", p.name)
	expr := strings.ReplaceAll(p.expr, "BOUND", op+" "+strconv.FormatFloat(r.Fire.Value, 'f', -1, 64))
	fmt.Fprintf(&b, "        expr: |\n          %s\n", strings.ReplaceAll(expr, "\n", "\n            "))
	if r.Fire.For > 0 {
		fmt.Fprintf(&b, "        for: %s\n", minutes(r.Fire.For))
	}
	if p.keep {
		fmt.Fprintf(&b, "        keep_firing_for: %s\n", minutes(r.Clear.For))
	}
	fmt.Fprintf(&b, "        labels: {severity: %s, rule: %s}\n        annotations:\n", r.Severity, p.rule)
	fmt.Fprintf(&b, "          summary: %q\n          command: %s\n          runbook_url: %s\n", p.summary, single(command), single(a.Runbook()))
	return b.String()
}

func minutes(d time.Duration) string { return strconv.Itoa(int(d/time.Minute)) + "m" }

func single(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }

// TestPrometheusHasTheSameAlerts compares the rules for Prometheus with the default rules. Run it with
// -update to rewrite them.
func TestPrometheusHasTheSameAlerts(t *testing.T) {
	const file, begin, end = "../../deploy/prometheus/rules.yaml", "      # Generated from the default rules.\n", "\n      # For Prometheus alone.\n"
	have, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	head, rest, ok := strings.Cut(string(have), begin)
	_, tail, closed := strings.Cut(rest, end)
	if !ok || !closed {
		t.Fatalf("%s has no marks for the generated part", file)
	}
	written := map[string]bool{}
	want := head + begin
	for i := range prometheusRules {
		written[prometheusRules[i].rule] = true
		want += prometheusRules[i].text(t)
	}
	want += end + tail
	for name := range conf.DefaultAlertRules {
		if !written[name] {
			t.Errorf("Prometheus has no rule %s", name)
		}
	}
	if *update {
		if err := os.WriteFile(file, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if string(have) != want {
		t.Errorf("%s is stale: go test ./telemetry/alert -run SameAlerts -update", file)
	}
}

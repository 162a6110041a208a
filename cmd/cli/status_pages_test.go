package cli

import (
	"strings"
	"testing"

	"sluice/telemetry/alert"
)

func TestStatusListsEveryPageAndNoTicket(t *testing.T) {
	view := func(rule, severity, summary, command string) alert.View {
		a := alert.Alert{Rule: rule, Kind: rule, Severity: severity, State: alert.Firing}
		return alert.View{Alert: a, Summary: summary, Command: command}
	}
	active := []alert.View{
		view("error_rate", "page", "route a fails", "sluice logs --route a"),
		view("error_rate", "page", "route b\x1b fails", "sluice logs --route b"),
		view("node_lost", "page", "node gw-3 is down", "sluice status"),
		view("outage", "ticket", "3 of 4 customers", "sluice logs"),
		view("p99", "ticket", "route a is slow", "sluice logs"),
		view("upstream_down", "page", "an instance is down", ""),
		view("mine", "page", "its cause has ended", ""),
		view("sent", "page", "a later cause has ended", ""),
	}
	active[6].Cause = "disk"
	active[7].Cause, active[7].LateCause = "disk", true
	active[0].Cause = "upstream_down"
	active[1].State, active[1].Silenced = alert.Recovering, true
	var out strings.Builder
	writePages(&out, active)
	want := `outage: 3 of 4 customers
next: sluice logs

error_rate, by upstream_down: route a fails
next: sluice logs --route a

error_rate, recovering, silenced: route b� fails
next: sluice logs --route b

node_lost: node gw-3 is down

upstream_down: an instance is down

sent, by disk: a later cause has ended

`
	if out.String() != want {
		t.Errorf("got:\n%s\nwant:\n%s", &out, want)
	}
}

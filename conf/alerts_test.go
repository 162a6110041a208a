package conf

import (
	"os"
	"strings"
	"testing"
	"time"
)

func TestAlertRulesSayWhatTheirTextSays(t *testing.T) {
	const m = time.Minute
	for _, c := range []struct {
		name, text string
		want       AlertRule
	}{
		{"error_rate", "> 5% for 2m", AlertRule{
			Kind: "error_rate", Severity: "page", Over: m, Requests: 20, Share: true,
			Fire: AlertBound{Value: .05, For: 2 * m}, Clear: AlertBound{Below: true, Equal: true, Value: .05, For: 2 * m},
		}},
		{"slow", "p99 of route '/a b' >=1500ms for 90s until <800ms for 3m over 30s min 5 severity page", AlertRule{
			Kind: "p99", By: "route", Only: "/a b", Severity: "page", Over: 30 * time.Second, Requests: 5,
			Fire: AlertBound{Equal: true, Value: 1.5, For: 90 * time.Second}, Clear: AlertBound{Below: true, Value: .8, For: 3 * m},
		}},
		{"pay", "error_rate of route /pay > 2% widespread min 50", AlertRule{
			Kind: "error_rate", By: "route", Only: "/pay", Severity: "ticket", Over: m, Requests: 50, Share: true, Widespread: true,
			Fire: AlertBound{Value: .02}, Clear: AlertBound{Below: true, Equal: true, Value: .02},
		}},
		{"auth_failures", "by tenant > 3/s", AlertRule{
			Kind: "auth_failures", By: "tenant", Severity: "ticket", Over: m, Requests: 20,
			Fire: AlertBound{Value: 3}, Clear: AlertBound{Below: true, Equal: true, Value: 3},
		}},
		{"quiet", "traffic < 20% for 10m until > 50%", AlertRule{
			Kind: "traffic", Severity: "ticket", Over: 5 * m, Requests: 20, Share: true,
			Fire: AlertBound{Below: true, Value: .2, For: 10 * m}, Clear: AlertBound{Value: .5, For: 10 * m},
		}},
		{"certificate", "< 14d", AlertRule{
			Kind: "certificate", Severity: "ticket", Over: m, Requests: 20,
			Fire: AlertBound{Below: true, Value: 14 * 86400}, Clear: AlertBound{Equal: true, Value: 14 * 86400},
		}},
		{"upstream_down", "for 30s severity page", AlertRule{
			Kind: "upstream_down", Severity: "page", Over: m, Requests: 20,
			Fire: AlertBound{Value: 0, For: 30 * time.Second}, Clear: AlertBound{Below: true, Equal: true, For: 30 * time.Second},
		}},
	} {
		c.want.Name, c.want.Text = c.name, c.text
		if got, err := ParseAlertRule(c.name, c.text); err != nil || got != c.want {
			t.Errorf("%s: %s:\n got %+v, %v\nwant %+v", c.name, c.text, got, err, c.want)
		}
	}
	for name, text := range DefaultAlertRules {
		if _, err := ParseAlertRule(name, text); err != nil {
			t.Errorf("default %s: %v", name, err)
		}
	}
}

func TestBoundsMatchValuesBeyondThem(t *testing.T) {
	for text, want := range map[string][3]bool{ // for 4%, 5% and 6%
		"> 5%": {false, false, true}, ">= 5%": {false, true, true}, "< 5%": {true, false, false}, "<= 5%": {true, true, false},
	} {
		r, err := ParseAlertRule("error_rate", text)
		if err != nil {
			t.Fatal(err)
		}
		if got := [3]bool{r.Fire.Matches(.04), r.Fire.Matches(.05), r.Fire.Matches(.06)}; got != want {
			t.Errorf("%s: %v for 4%%, 5%% and 6%%, want %v", text, got, want)
		}
	}
}

func TestInvalidAlertRulesAreRefusedWithAHint(t *testing.T) {
	for _, c := range [][3]string{ // name, text, part of the error
		{"error_rate", "", "has no bound"},
		{"error_rate", "often", "has no bound"},
		{"error_rate", "> often", "no number"},
		{"error_rate", "> 5", `"5" as bound of error_rate`},
		{"error_rate", "> 5ms", "units: %"},
		{"error_rate", "= 5%", "no bound"},
		{"error_rate", "<> 5%", "write >, >=, < or <="},
		{"error_rate", "> 5% for ages", "length of time"},
		{"error_rate", "> 5% until", "no bound after until"},
		{"error_rate", "> 5% until > 2%", "same values"},
		{"error_rate", "> 5% until < 7%", "same values"},
		{"limit_violations", "> 5% until < 2/s", "two units"},
		{"limit_violations", "> 5/s until < 2%", "two units"},
		{"error_rate", "> 5% sometimes", `"sometimes"`},
		{"error_rate", "> 5% min none", "min 20"},
		{"error_rate", "> 5% severity high", "page, ticket or info"},
		{"error_rate", "> 5% over 1h30", "length of time"},
		{"error_rate", "> 5% over 25h", "over 24h"},
		{"error_rate", "> 5% widespread", "error_rate by route > 5% for 2m widespread"},
		{"error_rate", "by tenant > 5% widespread", "has widespread"},
		{"error_rate", "by route < 5% widespread", "has widespread"},
		{"p99", "by route > 5s widespread", "has widespread"},
		{"error_rate", "by host > 5%", "by route or by tenant"},
		{"error_rate", "of route > 5%", "of which route"},
		{"error_rate", "of route 'x > 5%", "quote"},
		{"disk", "by route > 5%", "not measured by"},
		{"disk", "> 5% over 5m", "does not look at requests"},
		{"node_lost", "> 5%", "without a unit"},
		{"mine", "> 5%", `"mine" is not a kind`},
		{"mine", "yours > 5%", `neither "mine" nor "yours"`},
		{strings.Repeat("n", 65), "p99 > 1s", "1 to 64"},
		{"p99", "> 1s" + strings.Repeat(" ", 300), "longer than"},
	} {
		_, err := ParseAlertRule(c[0], c[1])
		if err == nil || !strings.Contains(err.Error(), c[2]) {
			t.Errorf("%s: %q: %v, want … %s …", c[0], c[1], err, c[2])
		}
	}
}

func FuzzParseAlertRule(f *testing.F) {
	for name, text := range DefaultAlertRules {
		f.Add(name, text)
	}
	f.Add("slow", "p99 of route '/a b' >=1500ms for 90s until <800ms for 3m over 30s min 5 severity page")
	f.Fuzz(func(t *testing.T, name, text string) {
		r, err := ParseAlertRule(name, text)
		if err != nil {
			return
		}
		if r.Fire.Below == r.Clear.Below || r.Over < time.Second || r.Requests == 0 || r.Fire.For < 0 || r.Clear.For < 0 || r.Fire.Value < 0 {
			t.Errorf("%q %q: %+v", name, text, r)
		}
		// No value begins an alert and ends it at once.
		for _, v := range []float64{r.Fire.Value, r.Clear.Value} {
			if r.Fire.Matches(v) && r.Clear.Matches(v) {
				t.Errorf("%q %q: %v is beyond and clear", name, text, v)
			}
		}
	})
}

func TestEveryKindOfAlertIsInTheManual(t *testing.T) {
	page, err := os.ReadFile("../docs/alerts.md")
	if err != nil {
		t.Fatal(err)
	}
	for kind := range alertKinds {
		heading := "\n## " + kind + "\n"
		if strings.HasPrefix(kind, "p") {
			heading = "\n## p50, p90, p95, p99\n"
		}
		if !strings.Contains(string(page), heading) {
			t.Errorf("docs/alerts.md does not say what to do about %s", kind)
		}
	}
	page, err = os.ReadFile("../docs/reference/alerts.md")
	if err != nil {
		t.Fatal(err)
	}
	for name, text := range DefaultAlertRules {
		r, _ := ParseAlertRule(name, text)
		if !strings.Contains(string(page), "\n| `"+name+"` | ") || !strings.Contains(string(page), " | "+r.Severity+" |\n") {
			t.Errorf("docs/reference/alerts.md does not list %s", name)
		}
	}
}

func TestAnOwnRuleWithTheNameOfALaterDefaultKeepsItsMeaning(t *testing.T) {
	for _, name := range laterDefaults {
		r, err := ParseAlertRule(name, "p99 > 1s")
		if err != nil || r.Kind != "p99" || r.Severity != "ticket" || !r.HidesDefault() {
			t.Errorf("%s: got %+v, %v; want a ticket about p99 that hides the default", name, r, err)
		}
	}
	for name, text := range map[string]string{"limits_lost": "for 5m", "disk": "p99 > 1s"} {
		r, err := ParseAlertRule(name, text)
		if err != nil || r.Severity != "page" || r.HidesDefault() {
			t.Errorf("%s: got %+v, %v; want the severity of the default rule", name, r, err)
		}
	}
}

package alert

import (
	"testing"

	"sluice/conf"
)

func TestRulesOfTheDatabaseReplaceThoseOfTheFile(t *testing.T) {
	doc := &conf.Document{
		Alerts: conf.Alerts{Rules: map[string]string{"disk": "> 80%", "p99": "> 2s", "memory": "off"}},
		Routes: []conf.Route{{Name: "/items/*", Service: "items"}},
	}
	c, invalid := Compile(doc, map[string]string{"p99": "> 3s", "bans": "off", "disk_soon": "disk > 70%", "newer": "unheard of"})
	if len(invalid) != 1 || invalid["newer"] == nil {
		t.Errorf("errors: %v; want one about newer", invalid)
	}
	got := map[string]string{}
	for _, r := range c.Rules {
		got[r.Name] = r.Source + " " + r.Text
	}
	for name, want := range map[string]string{
		"disk": "file > 80%", "p99": "database > 3s", "disk_soon": "database disk > 70%", "memory": "", "bans": "", "newer": "",
		"node_lost": "default " + conf.DefaultAlertRules["node_lost"],
	} {
		if got[name] != want {
			t.Errorf("%s: %q, want %q", name, got[name], want)
		}
	}
	if c.Services["/items/*"] != "items" {
		t.Errorf("services of routes: %v", c.Services)
	}
}

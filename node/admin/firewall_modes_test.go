package admin

import (
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"

	"sluice/conf"
	"sluice/node/admin/firewallapi"
	"sluice/proxy/firewall"
	"sluice/tenant/store"
)

func firewallSetting(global *conf.WAF, route *conf.Route, tenant string, rules []store.SecurityRule) firewallapi.Setting {
	return firewallapi.Setting(firewall.SettingOf(global, route, tenant, rules))
}

func TestAWeakenedFirewallIsListedWithItsCure(t *testing.T) {
	for _, c := range []struct {
		file     string
		versions []string // of one rule; "" deletes it
		want     string   // each lowered setting, with the mode and the threshold that restore it
	}{
		{"detect", []string{`"mode":"block"`, `"mode":"detect"`}, "mode: block 0;"},
		{"off", []string{`"mode":"block"`, `"mode":"off"`, `"mode":"detect"`}, "mode: block 0;"},
		{"detect", []string{`"mode":"block"`, "", `"mode":"detect"`}, ""},
		{"off", []string{`"mode":"detect"`}, ""},
		{"block", []string{`"mode":"detect"`, `"mode":"off"`}, "mode: removed;"},
		{"block", []string{`"mode":"off","threshold":3`}, "mode:  3;"},
		{"block", []string{`"threshold":10000`}, "threshold: removed;"},
		{"block", []string{`"threshold":4`, `"threshold":50`, `"mode":"off","threshold":99`}, "mode:  99;threshold: off 4;"},
	} {
		s, _ := newServer(t, new(bool))
		s.doc.WAF.Mode, s.doc.WAF.Threshold = c.file, 5
		exists := false
		for _, version := range c.versions {
			r := httptest.NewRequest("PUT", "/api/v1/security-rules/all", strings.NewReader(`{"reason":"r",`+version+`}`))
			if version == "" {
				r = httptest.NewRequest("DELETE", "/api/v1/security-rules/all", nil)
			}
			if exists {
				r.Header.Set("If-Match", "*")
			}
			exists = version != ""
			r.Header.Set("Authorization", "Bearer "+token)
			if w := do(t, s, r); w.Code >= 300 {
				t.Fatalf("%s: %d %s", version, w.Code, w.Body)
			}
		}
		got := ""
		for _, l := range get[firewallapi.Modes](t, s, "/api/v1/waf:modes").Lowered {
			if l.Restored == nil {
				got += l.Setting + ": removed;"
			} else {
				got += fmt.Sprintf("%s: %s %d;", l.Setting, l.Restored.Mode, l.Restored.Threshold)
			}
		}
		if got != c.want {
			t.Errorf("%s in the file and then %q: got %q, want %q", c.file, c.versions, got, c.want)
		}
	}
}

package node

import (
	"log/slog"
	"strings"
	"testing"

	"sluice/conf/conftest"
	"sluice/tenant/auth"
)

func TestANodeWithDomainsSaysOnceThatVisitorsAreAnonymous(t *testing.T) {
	const route = "services: {app: {upstreams: [http://app]}}\nroutes:\n  - path: /*\n    service: app\n    auth: none\n"
	for addition, want := range map[string]int{
		"":                        1,
		"    visitors: tenant":    0,
		"    visitors: anonymous": 0,

		"kubernetes: {pods: {app: sluice}}":                         1,
		"kubernetes: {pods: {app: sluice}, charge_domains: [shop]}": 0,
	} {
		var lines strings.Builder
		var notice visitorNotice
		var domains auth.Domains
		file, log := conftest.Document(t, route+addition), slog.New(slog.NewTextHandler(&lines, nil))
		notice.logOnce(&domains, file, log)
		if lines.Len() > 0 {
			t.Errorf("with %q and no domain, the log has %s", addition, &lines)
		}
		domains.Change(map[string]string{"shop.test": "acme"}, nil)
		notice.logOnce(&domains, file, log)
		notice.logOnce(&domains, file, log)
		if got := strings.Count(lines.String(), "`visitors: tenant`"); got != want {
			t.Errorf("with %q, the log has %d notices, want %d: %s", addition, got, want, &lines)
		}
	}
}

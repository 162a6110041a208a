package node

import (
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// firstOf returns the summary of the first notification of a rule, its link, and the lines that its command lists.
func (p *platform) firstOf(sent []notification, rule string) (summary, link, lines string) {
	p.t.Helper()
	i := slices.IndexFunc(sent, func(n notification) bool { return n.Rule == rule })
	if i < 0 {
		p.t.Fatalf("there is no notification of %s: %+v", rule, sent)
	}
	a := sent[i].Alerts[0]
	p.t.Logf("%s\n%s", a.Summary, a.Command)
	return a.Summary, a.URL, p.run(a.Command + " -o json -n 5000")
}

func (p *platform) wantNotIn(text string, parts ...string) {
	p.t.Helper()
	for _, part := range parts {
		if strings.Contains(text, part) {
			p.t.Errorf("%q is in:\n%.1500s", part, text)
		}
	}
}

func TestIncident_ATenantFillsItsSlotsWhileTheServiceFails(t *testing.T) {
	playIncidentWith(t, "capacity: {per_tenant: 4, wait: 1s}, ", func(p *platform) {
		p.run("sluice tenant set acme --name Roadrunner")
		p.deploy(func(w http.ResponseWriter, r *http.Request) {
			switch {
			case r.Header.Get("X-Tenant-ID") == "acme":
				time.Sleep(20 * time.Second)
			case r.URL.Path == "/items":
				w.WriteHeader(http.StatusInternalServerError)
			}
		})
		p.repeat(2400, func(*rand.Rand) { p.get("/api/items", "198.51.100.11", p.tokens["acme"]) })
		pass(5 * time.Minute)
		sent := p.pager.take()

		summary, link, lines := p.firstOf(sent, "client_errors")
		p.wantIn(summary, "clients waited for their slots: ", "(own_queue)", `tenant acme ("Roadrunner")`)
		p.wantIn(link, "status=503")
		p.wantIn(lines, `"outcome":"own_queue"`)
		p.wantNotIn(lines, `"status":500`)

		summary, _, lines = p.firstOf(sent, "error_rate")
		p.wantIn(summary, "all got the error from the service")
		p.wantNotIn(summary, "acme", "instance")
		p.wantIn(lines, `"status":500`)
		p.wantNotIn(lines, "own_queue")
	})
}

func TestIncident_OneUserSpendsTheQuota(t *testing.T) {
	playIncident(t, func(p *platform) {
		p.run("sluice tenant set hooli --name Nucleus")
		p.repeat(12_000, func(*rand.Rand) { p.get("/api/items", "198.51.100.14", p.tokens["hooli"]) })
		p.judge(12*time.Minute, truth{cause: []string{"hooli", `hooli ("Nucleus")`}, shown: []string{"auth0|hooli"}})
	})
}

func TestIncident_EverybodyGets401(t *testing.T) {
	t.Run("from the service", func(t *testing.T) {
		playIncident(t, func(p *platform) {
			p.deploy(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusUnauthorized) })
			pass(3 * time.Minute)
			summary, _, _ := p.firstOf(p.pager.take(), "auth_rise")
			p.wantIn(summary, "the service returns 401: ", "all got the 401 from the service")
			p.wantNotIn(summary, "sluice itself")
		})
	})
	t.Run("from sluice", func(t *testing.T) {
		playIncident(t, func(p *platform) {
			p.repeat(3000, func(*rand.Rand) { p.get("/api/items", "198.51.100.11", p.tokens["acme"][:40]) })
			p.repeat(600, func(*rand.Rand) { p.get("/api/items", "203.0.113.7", "") })
			pass(3 * time.Minute)
			summary, _, _ := p.firstOf(p.pager.take(), "auth_rise")
			p.wantIn(summary, "all got the 401 from sluice itself", "with the reason malformed")
			p.wantNotIn(summary, "the service")
		})
	})
}

func TestIncident_OneCustomersBugPagesNobody(t *testing.T) {
	playIncident(t, func(p *platform) {
		var requests atomic.Uint64
		var failsAll atomic.Bool
		p.deploy(func(w http.ResponseWriter, r *http.Request) {
			isUsualError := requests.Add(1)%100 == 0
			if isUsualError || failsAll.Load() || r.Header.Get("X-Tenant-ID") == "globex" {
				w.WriteHeader(http.StatusInternalServerError)
			}
		})
		pass(12 * time.Minute)
		sent := p.pager.take()
		summary, _, _ := p.firstOf(sent, "tenant_errors")
		p.wantIn(summary, "tenant globex is affected")
		if slices.ContainsFunc(sent, func(n notification) bool { return n.Rule == "error_rate" || n.Rule == "outage" }) {
			p.t.Errorf("somebody was paged: %+v", sent)
		}
		p.wantNotIn(p.run("sluice status"), "globex")

		failsAll.Store(true)
		pass(3 * time.Minute)
		p.firstOf(p.pager.take(), "error_rate")
		p.wantIn(p.run("sluice status"), "error_rate: route /api/* fails", "next: sluice logs")
	})
}

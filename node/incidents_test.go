package node

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// truth is what a test knows about the incident that it causes.
type truth struct {
	cause    []string // the first notification names all of these
	shown    []string // and its command shows these
	affected []string // tenants that a notification may call affected
	beside   []string // what else the culprit's requests have, so that the command may show it
	further  int      // how many alerts may be sent beside the first
	lead     string   // if not empty, a notification begins with this
}

// judge lets the incident last, and checks its notifications. All other tenants, addresses and endpoints, and the
// node, are bystanders.
func (p *platform) judge(lasts time.Duration, is truth) {
	p.t.Helper()
	began := time.Now()
	pass(lasts)
	sent := p.pager.take()
	if len(sent) == 0 {
		p.t.Error("nobody was notified")
		return
	}
	innocent := append([]string{"gw-1", "198.51.100.", "guess", "day before"}, endpoints...)
	for _, c := range customers {
		innocent = append(innocent, c.tenant)
	}
	innocent = slices.DeleteFunc(innocent, func(name string) bool { return slices.Contains(is.cause, name) })
	alerts := 0 // an on-call service opens an incident for each
	for _, n := range sent {
		alerts += len(n.Alerts)
		for _, a := range n.Alerts {
			p.t.Logf("after %s, %s: %s\n%s\n%s", n.Time.Sub(began).Round(time.Second), n.Rule, a.Summary, a.Command, a.URL)
			for _, name := range innocent {
				asVictim := slices.Contains(is.affected, name) && strings.Contains(a.Summary, name+" is affected")
				if strings.Contains(a.Summary, name) && !asVictim {
					p.t.Errorf("%s wrongly says %q", n.Rule, name)
				}
			}
		}
	}
	if alerts > 1+is.further {
		p.t.Errorf("%d alerts were sent, want at most %d", alerts, 1+is.further)
	}
	if !slices.ContainsFunc(sent, func(n notification) bool { return strings.HasPrefix(n.Summary, is.lead) }) {
		p.t.Errorf("no notification begins with %q", is.lead)
	}
	p.wantIn(sent[0].Summary, is.cause...)
	command := sent[0].Alerts[0].Command
	if strings.HasPrefix(command, "sluice logs") {
		command += " -o json" // only a terminal gets the columns with the address and the rejected key
	}
	output := p.run(command)
	p.wantIn(output, is.shown...)
	involved := slices.Concat(is.cause, is.affected, is.beside)
	bystanders := slices.Clone(endpoints)
	for _, c := range customers {
		if !slices.Contains(involved, c.tenant) {
			bystanders = append(bystanders, c.tenant, c.address)
		}
	}
	for _, name := range bystanders {
		if !slices.Contains(involved, name) && strings.Contains(output, name) {
			p.t.Errorf("%s shows the bystander %s:\n%.1500s", command, name, output)
		}
	}
}

func (p *platform) wantIn(text string, parts ...string) {
	p.t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			p.t.Errorf("%q is not in:\n%.1500s", part, text)
		}
	}
}

func TestIncident_OneTenantsEndpointGetsSlow(t *testing.T) {
	playIncident(t, func(p *platform) {
		p.deploy(func(_ http.ResponseWriter, r *http.Request) {
			if r.Header.Get("X-Tenant-ID") == "initech" && strings.HasPrefix(r.URL.Path, "/orders/") {
				time.Sleep(2500 * time.Millisecond)
			}
		})
		// The tenant's ticket does not wait for that of the endpoint, which fires minutes later.
		p.judge(12*time.Minute, truth{
			cause: []string{"/orders/{id}", "initech"}, shown: []string{"/orders/", "initech"}, further: 1,
		})
	})
}

func TestIncident_ADeployBreaksOneEndpointForAll(t *testing.T) {
	var all []string
	for _, c := range customers {
		all = append(all, c.tenant)
	}
	for name, is := range map[string]truth{
		"rare": {cause: []string{"/checkout"}, shown: []string{"/checkout", "500"}, affected: all, lead: "GET /checkout", further: 1},
		"busy": {cause: []string{"/orders/{id}", "6 tenants"}, shown: []string{"/orders/", "500"}, affected: all},
	} {
		t.Run(name, func(t *testing.T) {
			playIncident(t, func(p *platform) {
				p.deploy(func(w http.ResponseWriter, r *http.Request) {
					if strings.HasPrefix(r.URL.Path, is.shown[0]) {
						w.WriteHeader(http.StatusInternalServerError)
					}
				})
				p.judge(10*time.Minute, is)
			})
		})
	}
}

func TestIncident_ACustomerAsksAboutYesterdays429(t *testing.T) {
	playIncident(t, func(p *platform) {
		status, id := http.StatusOK, ""
		for status == http.StatusOK {
			status, id = p.get("/api/items", "198.51.100.14", p.tokens["hooli"])
		}
		p.run("sluice tenant set hooli --tier premium")
		pass(16 * time.Minute) // until after midnight
		if sent := p.pager.take(); len(sent) > 0 {
			p.t.Errorf("a short burst has raised %+v", sent)
		}
		p.wantIn(p.run("sluice logs --since yesterday --tenant hooli --status 429 -o json"), id, `"limit_size":1000`)
		explained := p.run("sluice explain " + id)
		p.wantIn(explained, "429", "standard")
		if regexp.MustCompile(`premium|\b5,?000\b`).MatchString(explained) {
			p.t.Error("the explanation has today's quota")
		}
	})
}

func TestIncident_AKeyLeaks(t *testing.T) {
	playIncident(t, func(p *platform) {
		const thief = "203.0.113.66"
		created := p.run("sluice key create --tenant hooli --name backend")
		key := regexp.MustCompile(`slc_live_(\w{12})\w{32,}`).FindStringSubmatch(created)
		if key == nil {
			p.t.Fatalf("no key in %s", created)
		}
		id := key[1]
		p.repeat(12_000, func(*rand.Rand) { p.get("/api/items", thief, key[0]) })
		p.judge(12*time.Minute, truth{cause: []string{"hooli", id, thief}, shown: []string{id, thief}})

		p.run("sluice key delete " + id + " --reason leaked")
		p.judge(3*time.Minute, truth{cause: []string{"rejected", thief}, shown: []string{id, thief}, beside: []string{"/items"}})
	})
}

func TestIncident_AScan(t *testing.T) {
	playIncident(t, func(p *platform) {
		const scanner = "203.0.113.7"
		p.repeat(11_000, func(random *rand.Rand) {
			folders := []string{"/wp-admin", "/.git", "/backup", "/cgi-bin", "/api"}
			p.get(fmt.Sprintf("%s/%x.php", folders[random.IntN(len(folders))], random.Uint32()), scanner, "")
		})
		// Its requests below /api get 401, which has an alert of its own.
		p.judge(4*time.Minute, truth{cause: []string{"scan", scanner}, shown: []string{".php", scanner}, further: 1})

		p.run("sluice ban create " + scanner + " --for 1h --reason scanner")
		p.judge(3*time.Minute, truth{cause: []string{"stop", scanner}, shown: []string{scanner}})
	})
}

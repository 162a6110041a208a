package paging

import (
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
	"sluice/test/internal/cli"
	"sluice/test/internal/gateways"
)

func TestMain(m *testing.M) { testkit.Main(m) }

const (
	usualDay = 10 * time.Minute
	watched  = 5 * time.Minute
)

// Eight tenants call all the time, or only by day.
var (
	always = flow{tenants: 8, path: "/api/items", every: 7 * time.Second, patience: 10 * time.Second, from: -usualDay, until: watched}
	byDay  = flow{tenants: 8, path: "/api/items", every: 7 * time.Second, patience: 10 * time.Second, from: -usualDay}
)

// Twelve tenants call all the time. Or eight call so often that each meets an error in most minutes.
var (
	many = flow{tenants: 12, path: "/api/items", every: 7 * time.Second, patience: 10 * time.Second, from: -usualDay, until: watched}
	busy = flow{tenants: 8, path: "/api/items", every: 300 * time.Millisecond, patience: 3 * time.Second, from: -usualDay, until: watched}
)

var single, three = layout{nodes: 1}, layout{nodes: 3}

const (
	noAnswer = "customers that are usually answered get no answer"
	givingUp = noAnswer + ": they give up waiting for the service orders"
)

type scenario struct {
	name   string
	layout layout
	flows  []flow
	play   func(*site) // from the event on; nil: only the flows change
	page   string      // a part of the summary of the one page; "": there must be none
	shown  string      // a pattern for the output of that page's command; "": any
	ticket string      // the rule of a ticket that must be sent; "": tickets are only logged
}

// withRelease returns a scenario of three nodes, and the same with a node of the last release that does not evaluate.
func (c scenario) withRelease() []scenario {
	mixed := c
	mixed.name, mixed.layout.released = c.name+", beside the last release", 3
	return []scenario{c, mixed}
}

// evaluatedByRelease returns the scenario with an evaluating node of the last release.
func (c scenario) evaluatedByRelease() scenario {
	c.name, c.layout.released = c.name+", and the last release evaluates", 1
	return c
}

var (
	wrongCertificate = scenario{
		name: "a wrong certificate", layout: layout{nodes: 3, hasTLS: true}, flows: []flow{many},
		play: func(s *site) { s.edit("TLS", s.wrong) },
		page: "their TLS handshakes fail at the listener", shown: `of customers fail \(client_alert\): clients reject the certificate`,
	}
	deniedByService = scenario{
		name: "the service answers 401", layout: three, flows: []flow{many},
		play: func(s *site) { s.fault("deny") },
		page: "the service orders, not sluice, rejects them with 401", shown: ` 401 .* upstream`,
	}
	busyHang = scenario{
		name: "a hang of busy customers", layout: three, flows: []flow{busy},
		play: func(s *site) { s.fault("hang") },
		page: givingUp, shown: ` 499 `,
	}
)

var scenarios = slices.Concat(
	wrongCertificate.withRelease(), deniedByService.withRelease(), busyHang.withRelease(),
	[]scenario{wrongCertificate.evaluatedByRelease(), deniedByService.evaluatedByRelease()},
	ofOneVersion,
)

var ofOneVersion = []scenario{{
	name: "a limit for each user is written for all callers", layout: three, flows: []flow{many},
	play: func(s *site) { s.edit("Limit", "{requests: 5, per: 1h, by: route}") },
	page: "because the limit route:api of all callers is used up", shown: ` 429 .* quota-exceeded`,
}, {
	name: "a hang in which the evaluating node restarts", layout: three, flows: []flow{always}, page: givingUp,
	play: func(s *site) {
		s.fault("hang")
		s.awaitPending()
		s.nodes[0].Stop()
		s.nodes[0].Start()
	},
}, {
	name: "a hang in which the only node crashes", layout: single, flows: []flow{always}, page: givingUp,
	play: func(s *site) {
		s.fault("hang")
		s.awaitPending()
		s.at(time.Since(s.event) + 40*time.Second)
		s.nodes[0].Kill()
		s.nodes[0].Start()
	},
}, {
	name: "a hang behind each tenant's slots, with an upgrade", layout: layout{nodes: 1, hasSlots: true}, flows: []flow{always},
	page: givingUp,
	play: func(s *site) {
		s.fault("hang")
		s.awaitPending()
		gateways.Upgrade(s.t, s.nodes[0])
	},
}, {
	name: "a wrong audience that a restart applies", layout: single, flows: []flow{always},
	page:  "sluice rejects them with 401 unauthenticated (wrong_audience); the last reload or start was at",
	shown: ` 401 .* unauthenticated`,
	play: func(s *site) {
		g := s.nodes[0]
		g.Signal(syscall.SIGTERM)
		g.Wait(time.Minute)
		g.WriteConfig(s.t, config, map[string]any{"Audience": "https://other.example"})
		g.Start()
	},
}, {
	name: "a small site fails", layout: single, page: "get no answer: the service orders fails",
	flows: []flow{{tenants: 5, path: "/api/items", every: 30 * time.Second, patience: time.Minute, from: -usualDay, until: watched}},
	play:  func(s *site) { s.fault("fail") },
}, {
	name: "long polls remain at night", layout: single,
	flows: []flow{byDay, {tenants: 6, path: "/api/poll", every: 20 * time.Second, patience: 25 * time.Second, from: -usualDay, until: watched}},
}, {
	name: "a scanner at night", layout: single,
	flows: []flow{byDay, {first: 50, tenants: 6, path: "/api/items", every: 4 * time.Second, patience: time.Minute, until: watched, token: "a.b.c"}},
}, {
	name: "tabs with expired tokens at night", layout: single,
	flows: []flow{byDay, {tenants: 6, path: "/api/items", every: 6 * time.Second, patience: time.Minute, until: watched, ttl: -time.Hour}},
}, {
	name: "one account hangs up at three nodes", layout: three,
	flows: []flow{byDay, {tenants: 1, path: "/api/poll", every: time.Second, patience: 3 * time.Second, until: watched}},
}, {
	name: "a web page calls a wrong name from all customers, and one account is denied", layout: layout{nodes: 1, hasTLS: true},
	flows: []flow{
		byDay,
		{tenants: 8, path: "/api/items", every: 2 * time.Second, patience: time.Minute, until: watched, name: "other.example"},
		{tenants: 1, path: "/api/secret", every: time.Second, patience: time.Minute, until: watched},
	},
}, {
	name: "the service crashes every 90s for 15s", layout: single, flows: []flow{many}, ticket: "error_rise",
	play: func(s *site) {
		for next := time.Duration(0); next < watched; next += 90 * time.Second {
			s.at(next)
			s.crash(15 * time.Second)
		}
	},
}, {
	name: "a hang of forty seconds", layout: single, flows: []flow{always},
	play: func(s *site) {
		s.fault("hang")
		s.at(40 * time.Second)
		s.fault("none")
	},
}}

func TestOnlyOutagesPage(t *testing.T) {
	long.Only(t, "paging")
	testkit.Released(t, testkit.LastRelease) // before any scenario begins, because building it takes all processors
	var all sync.WaitGroup
	defer all.Wait()
	for _, c := range scenarios {
		all.Go(func() { // and not t.Parallel, which would run only a few at a time
			t.Run(c.name, func(t *testing.T) {
				s := startSite(t, c.layout)
				for _, f := range c.flows {
					s.send(f)
				}
				s.at(0)
				if c.play != nil {
					c.play(s)
				}
				s.at(watched)
				s.judge(c)
			})
		})
	}
}

func (s *site) awaitPending() {
	testkit.Eventually(s.t, watched, func() error {
		if list := s.sluice("alert", "list", "--rule", "outage", "--all"); !strings.Contains(list, "pending") {
			return fmt.Errorf("no outage is pending:\n%s", list)
		}
		s.t.Logf("pending after %v", time.Since(s.event).Round(time.Second))
		return nil
	})
}

// sluice runs a command against the last node.
func (s *site) sluice(args ...string) string {
	output, _ := cli.Combined(s.t, append(args, "--config", s.nodes[len(s.nodes)-1].Config)...)
	return output
}

// paste runs a command of a notification in a shell, in the folder of the last node.
func (s *site) paste(command string) string {
	shell := exec.CommandContext(s.t.Context(), "sh", "-c", `sluice() { "$0" "$@"; }; `+command, testkit.Sluice(s.t))
	shell.Dir = s.nodes[len(s.nodes)-1].Dir
	output, err := shell.CombinedOutput()
	if err != nil {
		s.t.Errorf("%s: %v", command, err)
	}
	return string(output)
}

func (s *site) judge(c scenario) {
	t := s.t
	pages, tickets := s.sentSoFar("page"), s.sentSoFar("ticket")
	t.Logf("sent: | %s | %s | %s |", c.name, brief(pages), brief(tickets))
	t.Logf("pages: %+v\ntickets: %+v", pages, tickets)
	isWanted := func(n notification) bool { return n.Rule == c.ticket && n.After > 0 }
	if c.ticket != "" && !slices.ContainsFunc(tickets, isWanted) {
		t.Errorf("want the ticket %s after the event:\n%s", c.ticket, s.sluice("alert", "list", "--all"))
	}
	want, shown := c.page, c.shown
	if want == "" {
		if len(pages) > 0 {
			t.Error("somebody was paged without need")
		}
		return
	}
	if len(pages) != 1 || pages[0].Status != "firing" || pages[0].After <= 0 || !strings.Contains(pages[0].Summary, want) {
		t.Fatalf("want one page after the event, with %q", want)
	}
	command := pages[0].Alerts[0].Command
	if output := s.paste(command); !regexp.MustCompile(shown).MatchString(output) {
		t.Errorf("%s does not show %q:\n%.3000s", command, shown, output)
	}
	if status := s.sluice("status"); !strings.HasPrefix(status, "outage: ") || !strings.Contains(status, want) {
		t.Errorf("sluice status does not begin with the outage:\n%s", status)
	}
}

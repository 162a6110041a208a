package actions

import (
	"net/url"
	"strings"
	"testing"

	"sluice/internal/testkit"
	"sluice/test/internal/browser"
)

const (
	attacker      = "203.0.113.7"
	attackersNet  = "203.0.113.0/24"
	bansPage      = "/security?tab=bans"
	firewallPage  = "/security?tab=rules"
	addressesPage = "/security?tab=lists"

	postBan, deleteBan             = "POST /api/v1/bans", "DELETE /api/v1/bans/{target}"
	postException, deleteException = "POST /api/v1/allowances", "DELETE /api/v1/allowances/{target}"
	putWAFRule, deleteWAFRule      = "PUT /api/v1/security-rules/{name}", "DELETE /api/v1/security-rules/{name}"
)

// withFirewall starts a gateway with these settings of waf, which takes the client's address from X-Forwarded-For.
func withFirewall(settings string) func(*testing.T) *world {
	return func(t *testing.T) *world {
		behindProxy := strings.Replace(config, `"{{.Listen}}"`, `"{{.Listen}}", trusted_proxies: [127.0.0.1]`, 1)
		return startWorld(t, behindProxy+"waf: {engine: {time: 1m}, "+settings+"}\n")
	}
}

var (
	detecting = withFirewall(`detector: {mode: "off"}`)
	blocking  = withFirewall(`mode: block, detector: {mode: "off"}`)
	banning   = withFirewall(`mode: block, detector: {mode: enforce, attacks: {count: 2, action: block}}`)
)

var injectionPath = "/public/info?q=" + url.QueryEscape("1' UNION SELECT password FROM users-- <script>alert(1)</script>")

func attackersStatus(w *world) string {
	return w.status("/public/info", testkit.Header("X-Forwarded-For", attacker))
}

func injectionsStatus(w *world) string { return w.status(injectionPath) }

func awaitOutcome(w *world, probe func(*world) string, want string) {
	testkit.Await(w.t, "the request gives "+want, func() bool { return probe(w) == want })
}

// entry returns a change that writes a ban or an exception for 30 days.
func entry(list, target, reason string) func(*world) {
	return func(w *world) { w.call("POST", list, object{"target": target, "for": "30d", "reason": reason}) }
}

func banWithException(w *world) {
	entry("bans", attackersNet, "A scan")(w)
	entry("allowances", attacker, "Their office")(w)
}

// bannedByDetector returns a change that attacks from an address until it is banned.
func bannedByDetector(address string) func(*world) {
	return func(w *world) {
		from := testkit.Header("X-Forwarded-For", address)
		testkit.Await(w.t, "the detector bans "+address, func() bool {
			w.status(injectionPath, from)
			return w.status("/public/info", from) == "403"
		})
	}
}

func fillBan(_ *world, p *browser.Page) {
	p.Click("New ban")
	p.Fill("Target", attackersNet)
	p.Click("Next")
	p.Sees("unsuccessful requests")
	p.Fill("Reason", "Credential stuffing")
}

func fillException(_ *world, p *browser.Page) {
	p.Click("New exception")
	p.Fill("Target", attacker)
	p.Click("Next")
}

// putObject returns a change that creates or replaces an object.
func putObject(path string, body object) func(*world) {
	return func(w *world) {
		r := testkit.NewClient(w.t, w.AdminURL).Get("/api/v1/"+path, testkit.Bearer(w.token))
		if r.Status == 200 {
			w.call("PUT", path, body, anyRevision)
		} else {
			w.call("PUT", path, body)
		}
	}
}

func firewallMode(mode, reason string) func(*world) {
	return putObject("security-rules/mode", object{"mode": mode, "reason": reason})
}

func denylist(networks ...string) func(*world) {
	return putObject("address-lists/scanners", object{"action": "deny", "networks": networks, "reason": "Ticket 7"})
}

// modeInForce returns a change that sets modes in turn, and waits until an injection gets the status.
func modeInForce(status string, modes ...string) func(*world) {
	return func(w *world) {
		for _, mode := range modes {
			firewallMode(mode, "For "+mode)(w)
		}
		awaitOutcome(w, injectionsStatus, status)
	}
}

func denylistInForce(w *world) {
	denylist(attackersNet)(w)
	awaitOutcome(w, attackersStatus, "403")
}

// neededExclusion returns the path of the first security rule that the noted request needs.
func neededExclusion(w *world) string {
	var x struct{ Exclusions []struct{ Name string } }
	w.call("POST", "requests/"+w.notes["request"]+"/allow?dry_run=true", object{}).JSON(&x)
	return "security-rules/" + x.Exclusions[0].Name
}

var securityActions = []action{
	{
		name: "ban", source: "pages/security/ban.tsx", calls: []string{postBan, deleteBan},
		start: detecting, page: bansPage, open: fillBan,
		submit: "Ban", done: "In force on 1 of 1", probe: attackersStatus, effect: "403", exists: "is banned already",
		undo: true, later: entry("bans", attackersNet, "For longer"), meanwhile: entry("bans", attackersNet, "A scan"),
	},
	{
		name: "undo a ban", source: "pages/security/entry.tsx", calls: []string{postBan, deleteBan},
		start: detecting, page: bansPage,
		open: func(w *world, p *browser.Page) {
			fillBan(w, p)
			p.Click("Ban")
			p.Sees("In force on 1 of 1")
		},
		submit: "Undo", done: "Ban undone", probe: attackersStatus, effect: "200",
		meanwhile: entry("bans", attackersNet, "For longer"),
	},
	{
		name: "change a ban", source: "pages/security/entry.tsx", calls: []string{postBan},
		start: detecting, prepare: entry("bans", attackersNet, "A scan"), page: bansPage,
		open: func(w *world, p *browser.Page) {
			fillBan(w, p)
			p.Click("Ban")
			p.Click("Change this ban")
			p.Fill("Reason", "Ticket 7")
		},
		submit: "Save", done: "saved", probe: attackersStatus, meanwhile: entry("bans", attackersNet, "For longer"),
	},
	{
		name: "lift a ban", source: "pages/security/entry.tsx", calls: []string{deleteBan},
		start: banning, prepare: bannedByDetector(attacker), page: bansPage,
		open:   func(_ *world, p *browser.Page) { p.Click("Lift") },
		submit: "Lift ban", done: "lifted", probe: attackersStatus, effect: "200",
		meanwhile: func(w *world) {
			w.call("DELETE", "bans/"+attacker, nil)
			entry("bans", attacker, "It is an attack")(w)
		},
	},
	{
		name: "lift automatic bans", source: "pages/security/bans.tsx", calls: []string{"POST /api/v1/bans:lift"},
		start: banning, prepare: bannedByDetector(attacker), page: bansPage,
		open:   func(_ *world, p *browser.Page) { p.Click("Lift recent automatic bans") },
		submit: "Lift 1 ban", done: "1 ban lifted", probe: attackersStatus, effect: "200",
		meanwhile: bannedByDetector("198.51.100.7"),
	},
	{
		name: "ban exception", source: "pages/security/ban.tsx", calls: []string{postException, deleteException},
		start: detecting, prepare: entry("bans", attackersNet, "A scan"), page: bansPage, open: fillException,
		submit: "Exempt", done: "In force on 1 of 1", probe: attackersStatus, effect: "200", exists: "is exempt already",
		undo: true, later: entry("allowances", attacker, "For longer"), meanwhile: entry("allowances", attacker, "Their office"),
	},
	{
		name: "change a ban exception", calls: []string{postException},
		start: detecting, prepare: banWithException, page: bansPage,
		open: func(w *world, p *browser.Page) {
			fillException(w, p)
			p.Click("Exempt")
			p.Click("Change this exception")
			p.Choose("Duration", "7 days")
		},
		submit: "Save", done: "saved", probe: attackersStatus, meanwhile: entry("allowances", attacker, "For longer"),
	},
	{
		name: "remove a ban exception", calls: []string{deleteException},
		start: detecting, prepare: banWithException, page: bansPage,
		open:   func(_ *world, p *browser.Page) { p.Click("Remove") },
		submit: "Remove exception", done: "removed", probe: attackersStatus, effect: "403",
		meanwhile: entry("allowances", attacker, "For longer"),
	},
	{
		name: "new address list", source: "pages/security/lists.tsx", calls: []string{"PUT /api/v1/address-lists/{name}"},
		start: detecting, page: addressesPage,
		open: func(_ *world, p *browser.Page) {
			p.Click("New address list")
			p.Fill("Name", "scanners")
			p.Fill("Networks", attackersNet)
			p.Fill("Reason", "A scan")
		},
		submit: "Save", done: "scanners saved", probe: attackersStatus, effect: "403", exists: "Edit this list",
		meanwhile: denylist("192.0.2.0/24"),
	},
	{
		name: "delete an address list", source: "pages/security/lists.tsx", calls: []string{"DELETE /api/v1/address-lists/{name}"},
		start: detecting, prepare: denylistInForce, page: addressesPage,
		open: func(_ *world, p *browser.Page) {
			p.Click("scanners")
			p.Click("Delete list")
		},
		submit: "Delete", done: "scanners deleted", probe: attackersStatus, effect: "200",
		meanwhile: denylist(attackersNet, "192.0.2.0/24"),
	},
	{
		name: "firewall mode", source: "pages/security/setting.tsx", calls: []string{putWAFRule},
		start: detecting, prepare: modeInForce("403", "block"), page: firewallPage,
		open: func(_ *world, p *browser.Page) {
			p.Click("Change mode")
			p.Choose("Mode", "Detect: only report attacks")
			p.Fill("Reason", "False positives")
			p.Sees("Changes from block to detect")
		},
		submit: "Apply", done: "The firewall only reports attacks", probe: injectionsStatus, effect: "200",
		undo: true, later: firewallMode("off", "Too slow"), meanwhile: firewallMode("block", "An attack"),
	},
	{
		name: "restore the firewall mode", source: "frame/emergencies.tsx", calls: []string{putWAFRule},
		start: detecting, prepare: modeInForce("200", "block", "detect"), page: "/tiers",
		open:   func(_ *world, p *browser.Page) { p.Click("Restore mode") },
		submit: "Restore", done: "Firewall mode restored", probe: injectionsStatus, effect: "403",
		meanwhile: firewallMode("off", "Too slow"),
	},
	{
		name: "remove a security rule", source: "pages/security/settings.tsx", calls: []string{deleteWAFRule},
		start: detecting, prepare: modeInForce("403", "block"), page: firewallPage,
		open:   func(_ *world, p *browser.Page) { p.Click("Remove") },
		submit: "Remove rule", done: "mode removed", probe: injectionsStatus, effect: "200",
		meanwhile: firewallMode("block", "An attack"),
	},
	{
		name: "exclusion", source: "pages/security/exclude.tsx", calls: []string{putWAFRule, deleteWAFRule},
		start: blocking, page: firewallPage,
		open: func(_ *world, p *browser.Page) {
			p.Click("New exclusion")
			p.Fill("Rule ID or tag", "attack-sqli")
			p.Fill("Reason", "A forum about SQL")
		},
		submit: "Exclude", done: "Tag attack-sqli excluded", exists: "has made this exclusion", effect: "200",
		probe: func(w *world) string { return w.status("/public/info?q=" + url.QueryEscape("1' OR 1=1--")) },
		undo:  true, later: putObject("security-rules/attack-sqli", object{"tag": "attack-sqli", "reason": "It stays"}),
		meanwhile: putObject("security-rules/attack-sqli", object{"tag": "attack-sqli", "route": "api", "reason": "Mine"}),
	},
	{
		name: "false positive", source: "pages/security/false-alarm.tsx",
		calls: []string{"POST /api/v1/requests/{id}/allow", deleteWAFRule},
		start: blocking,
		prepare: func(w *world) {
			w.notes["request"] = w.Client(w.t).Get(injectionPath).Want(403).Header.Get("X-Request-Id")
			w.notes["rule"] = neededExclusion(w)
		},
		page: "/tiers",
		open: func(w *world, p *browser.Page) {
			p.Go(w.pages + "/requests/" + w.notes["request"])
			p.Click("Exclude rules…")
			p.Fill("Reason", "A forum about attacks")
		},
		submit: "Exclude", done: "Rules excluded", probe: injectionsStatus, effect: "200", exists: "excluded already",
		undo:      true,
		later:     func(w *world) { putObject(w.notes["rule"], object{"rule": 942100, "reason": "It stays"})(w) },
		meanwhile: func(w *world) { w.call("POST", "requests/"+w.notes["request"]+"/allow", object{"reason": "Mine"}) },
	},
}

var securityOthers = map[string][]string{"pages/security/bans.tsx": {"checks the targets of a new ban or exception"}}

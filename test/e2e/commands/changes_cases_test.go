package commands

import (
	"regexp"
	"slices"
)

// changeCase is a command or a call of the API that changes something. Its texts have the variables of
// [changesWorld.expand].
type changeCase struct {
	line    string
	input   string   // the standard input, or members of the body
	names   string   // paths that it may change
	object  string   // below which the paths of its options are
	options []string // flags or further members, each followed by => and the paths that it may change

	mayDoNothing bool // it needs a state that is not generated
}

func (c *changeCase) isCall() bool { return c.line[0] <= 'Z' }

// changesNoPolicy matches the calls and commands that only read, or that are about processes, files, sessions,
// gossip keys, and changes that the database no longer has.
var changesNoPolicy = regexp.MustCompile(`^GET |session|keys:(install|use|remove)$|losses:lift$|generations/|:test$|/check$|` +
	`usage[: ](send|waiting)$|lost-change|lost-policies|/preview$|keys:search$|` +
	`(^| )(list|get|usage|status|test|check|match|account|hits)$|^cluster |` +
	`^(serve|init|check-unit|config (import|export|audit)|ui|top|explain|version|manual|auth)( |$)`)

// flagsWithoutSetting say how a change is made, or how its input is read.
var flagsWithoutSetting = []string{
	"dry-run", "create", "by-name", "reason", "wait", "idempotency-key", "hash", "ignore-column", "restore-revoked",
	"upgrade", "top", "force",
}

// limitOptions are the flags of the limit at a path, which is empty or ends with a slash.
func limitOptions(at string) []string {
	requests := "--requests $n => " + at + "requests"
	with := func(flags, names string) string { return flags + " " + requests + " " + names }
	return []string{
		requests, with("--per $per", at+"per"), with("--window sliding", at+"window"),
		with("--per month --time-zone Asia/Tokyo", at+"per "+at+"time_zone "+at+"window"),
		with("--burst 7/s", at+"burst/rate"), with("--burst 8/s --burst-size 5", at+"burst"),
		with("--concurrent 6", at+"concurrent"),
	}
}

var keyOptions = slices.Concat(limitOptions("limit/"), []string{
	"--name $word => name", "--notes $word => notes", "--permission $word => permissions", "--route $route => routes",
	"--address $ip => addresses", "--for 9d => expires", "--expires $date => expires",
})

const (
	forAnHour = `"for": "1h", "reason": "$word"`
	aRaise    = `"limit": {"requests": $n}, "until": "$date", "reason": "$word"`
	aBooking  = `"limit": "route:export", "amount": $n, "reason": "$word"`
)

// changeCases has what creates an object before what ends it.
var changeCases = []*changeCase{
	{line: "tenant set $who", object: "tenants/$tenants", options: slices.Concat(limitOptions("limit/"), []string{
		"--name $word => name", "--tier standard => tier", "--tier= => tier", "--notes $word => notes",
		"--billing-id $word => billing_id", "--reset-limit => limit", "--add-client $word => clients",
		"--remove-client $word => clients", "--no-raise => raise route_raises limit_raises",
		"--billing-day 3 => billing_day",
	})},
	{line: "tenant set $who --route $route", object: "tenants/$tenants", options: append(limitOptions("routes/$route/"),
		"--reset-limit => routes/$route", "--no-raise => route_raises/$route")},
	{line: "tenant set $who --route llm --budget $n.25",
		names: "tenants/$tenants/routes/llm/budget tenants/$tenants/routes/llm/requests"}, // released clients read requests
	{line: "tenant set org_3 --tier plan", names: "tenants/org_3/tier"},
	{line: "tenant set org_3 --limit monthly", object: "tenants/org_3/limits/monthly", options: []string{
		"--requests $n => requests", "--overage $n => overage",
	}},
	{line: "tenant set org_3 --limit user --unlimited", names: "tenants/org_3/limits/user/requests"},
	{line: "tenant set org_3 --limit ai --budget $n.50", names: "tenants/org_3/limits/ai/budget"},
	{line: "tenant raise $who --route llm --budget $n.75 --for 1h --reason r", names: "tenants/$tenants/route_raises/llm"},
	{line: "tenant raise org_3 --limit monthly --requests $n --for 1h --reason r", names: "tenants/org_3/limit_raises/monthly"},
	{line: "tenant set org_3 --limit monthly --no-raise", names: "tenants/org_3/limit_raises/monthly"},
	{line: "tenant credit create $who --amount $n --id $word --limit route:export --reason r", names: "accounts/$tenants/credits",
		options: []string{"--for 9d", "--until $date"}},
	{line: "tenant credit create $who --amount $n --route llm --reason r", names: "accounts/$tenants/credits"},
	{line: "POST tenants/$who/credits", input: aBooking, names: "accounts/$tenants/credits"},
	{line: "tenant credit delete org_1 first", names: "accounts/org_1/credits"},
	{line: "DELETE tenants/org_2/credits/first", names: "accounts/org_2/credits"},
	{line: "tenant correct $who --amount $n --limit route:export --reason r", names: "accounts/$tenants/corrections"},
	{line: "tenant correct $who --amount 1.5 --route llm --reason r", names: "accounts/$tenants/corrections"},
	{line: "tenant correct $who --reset --route llm --reason r", names: "accounts/$tenants/corrections", mayDoNothing: true},
	{line: "POST tenants/$who/corrections", input: aBooking, names: "accounts/$tenants/corrections"},
	{line: "tenant raise $who --for 1h --reason r", names: "tenants/$tenants/raise", object: "tenants/$tenants",
		options: limitOptions("raise/limit/")},
	{line: "tenant raise $who --route $route --requests $n --until $date --reason r", names: "tenants/$tenants/route_raises/$route"},
	{line: "tenant suspend $who --reason $word", names: "tenants/$tenants/suspended"},
	{line: "tenant resume $who", names: "tenants/$tenants/suspended", mayDoNothing: true},
	{line: "PATCH tenants/$who", object: "tenants/$tenants", options: []string{
		`"name": "$word" => name`, `"tier": null => tier`, `"limit": {"requests": $n} => limit/requests`,
		`"routes": {"$route": {"requests": $n}} => routes/$route/requests`, `"raise": {` + aRaise + `} => raise`,
	}},
	{line: "POST tenants/$who/suspend", input: `"reason": "$word"`, names: "tenants/$tenants/suspended"},
	{line: "POST tenants/$who/resume", names: "tenants/$tenants/suspended", mayDoNothing: true},
	{line: "POST tenants/$who/raise", input: aRaise, names: "tenants/$tenants/raise"},
	{line: "PUT tenants/$who", input: `"notes": "$word"`, names: "tenants/$tenants"},
	{line: "POST tenants:change", input: `"items": [{"id": "$word", "tenant": {}}]`, names: "tenants/$word"},
	{line: "POST tenants:change", input: `"items": [{"id": "$word", "tenant": {}}, {"id": "$tenants", "tenant": {}}]`},
	{line: "config apply --file -", input: "tenants: {$tenants: {notes: $word}}\naddress_lists: {$word: {action: deny, networks: [$ip], reason: r}}",
		names: "tenants/$tenants address-lists/$word"},
	{line: "config apply -f - --prune", input: "tenants: {$word: {tier: gold}}"}, // it must be refused: gold would be deleted

	{line: "tier set $word", object: "tiers/$word", options: append(limitOptions(""), "--requests $n --notes n => requests notes")},
	{line: "tier set gold", object: "tiers/gold", options: []string{
		"--requests $n => requests", "--concurrent 6 => concurrent", "--notes $word => notes",
	}},
	{line: "tier set plan --limit monthly", object: "tiers/plan/limits/1", options: []string{
		"--requests $n => requests", "--overage $n => overage", "--routes $route => routes",
	}},
	{line: "tier set plan --limit ai --budget $n.50 --unit USD", names: "tiers/plan/limits/2/budget"},
	{line: "tier set plan --limit user --mode shadow", names: "tiers/plan/side_limits/0/mode"},
	{line: "tier set plan --limit trial --by subject", names: "tiers/plan/side_limits/1/by"},
	{line: "tier set plan --limit ai --remove", names: "tiers/plan/limits/2"},
	{line: "tier delete $tiers", names: "tiers/$tiers", mayDoNothing: true},
	{line: "PUT tiers/$word", input: `"requests": $n`, names: "tiers/$word"},
	{line: "DELETE tiers/$tiers", names: "tiers/$tiers", mayDoNothing: true},

	{line: "key set $keys", object: "keys/$keys", options: append(slices.Clip(keyOptions), "--reset-limit => limit")},
	{line: "PATCH keys/$keys", object: "keys/$keys", options: []string{
		`"notes": null => notes`, `"expires": "$date" => expires`, `"addresses": ["$ip"] => addresses`,
	}},
	{line: "POST keys/$keys/raise", input: aRaise, names: "keys/$keys/raise", mayDoNothing: true},
	{line: "DELETE keys/$keys/raise", names: "keys/$keys/raise", mayDoNothing: true},
	{line: "key rotate $keys --overlap 1h", names: "keys/$keys/rotated", options: []string{"--revoke-made"}},
	{line: "POST keys/$keys/rotate", names: "keys/$keys/rotated"},
	{line: "key create --tenant $who --name n", names: "keys/+", options: keyOptions},
	{line: "key import - --tenant $who", names: "keys/+", options: keyOptions,
		input: "key,e-mail,\n$word-0123456789,a@example.com,\n$word-0123456789,,\n"},
	{line: "key import -", input: "tenant,key,routes\n$who,$word-0123456789,nowhere\n"},
	{line: "POST keys", input: `"tenant": "$who", "name": "n"`, names: "keys/+"},
	{line: "key delete $keys", names: "keys/$keys"},
	{line: "DELETE keys/$keys", names: "keys/$keys"},

	{line: "ban address-list set $address-lists --deny $ip --reason r", names: "address-lists/$address-lists/networks " +
		"address-lists/$address-lists/action", object: "address-lists/$address-lists", options: []string{"--route $route => route"}},
	{line: "ban address-list set $word --allow $ip --reason r", names: "address-lists/$word"},
	{line: "ban address-list set $address-lists --add $ip", names: "address-lists/$address-lists/networks"},
	{line: "ban address-list set $address-lists --remove $ip", names: "address-lists/$address-lists/networks"},
	{line: "PUT address-lists/$word", input: `"action": "deny", "networks": ["$ip"], "reason": "r"`, names: "address-lists/$word"},
	{line: "ban address-list delete $address-lists", names: "address-lists/$address-lists"},
	{line: "DELETE address-lists/$address-lists", names: "address-lists/$address-lists"},

	{line: "waf rule set $security-rules --reason r", names: "security-rules/$security-rules/reason",
		object: "security-rules/$security-rules", options: []string{
			"--route $route => route", "--tenant $who => tenant", "--mode off => mode rule tag argument",
			"--threshold 7 => threshold rule tag argument", "--rule 942100 --argument a => rule argument tag mode threshold",
			"--tag attack-sqli => tag rule mode threshold",
		}},
	{line: "waf exclude 942100 --name $word --route $route --tenant $who --argument a --reason r", names: "security-rules/$word"},
	{line: "PUT security-rules/$word", input: `"tenant": "$who", "mode": "off", "reason": "r"`, names: "security-rules/$word"},
	{line: "waf exclude --request 01JDCN3K5T8V7XQ2M4B6A9WZ0E --tenant-only --reason r", names: "security-rules/+", mayDoNothing: true},
	{line: "POST requests/01JDCN3K5T8V7XQ2M4B6A9WZ0E/allow", input: `"reason": "r"`, names: "security-rules/+", mayDoNothing: true},
	{line: "waf rule delete $security-rules", names: "security-rules/$security-rules"},
	{line: "DELETE security-rules/$security-rules", names: "security-rules/$security-rules"},

	{line: "alert rule set traffic_low off --reason $word", names: "alert-rules/traffic_low"},
	{line: "PUT alert-rules/error_rate", input: `"condition": "off", "reason": "$word"`, names: "alert-rules/error_rate"},
	{line: "alert rule delete $alert-rules", names: "alert-rules/$alert-rules"},
	{line: "DELETE alert-rules/$alert-rules", names: "alert-rules/$alert-rules"},

	{line: "ban create $ip --for 1h --action tarpit --except subject=$word --reason r", names: "bans/$ip allowances/subject=$word"},
	{line: "ban create tenant=$who --until $date --reason r", names: "bans/tenant=$tenants"},
	{line: "POST bans", input: `"target": "agent=$word", ` + forAnHour, names: "bans/agent=$word"},
	{line: "ban exception create subject=$word --ban $bans --reason r", names: "allowances/subject=$word bans/$bans/except"},
	{line: "ban exception create key=$word --reason r", names: "allowances/key=$word", options: []string{"--for 1h", "--until $date"}},
	{line: "POST allowances", input: `"target": "subject=$word", ` + forAnHour, names: "allowances/subject=$word"},
	{line: "ban lift --last 1h"},
	{line: "POST bans:lift", input: `"last": "1h"`},
	{line: "ban exception delete $allowances", names: "allowances/$allowances bans"}, // a ban lists its exceptions
	{line: "DELETE allowances/$allowances", names: "allowances/$allowances bans"},
	{line: "ban delete $bans", names: "bans/$bans allowances"}, // they end with it
	{line: "DELETE bans/$bans", names: "bans/$bans allowances"},

	{line: "tenant bypass create --for 1h --reason r", names: "bypasses/+", options: []string{"--tenant $who", "--route $route", "--all"}},
	{line: "POST bypasses", input: `"tenant": "$who", ` + forAnHour, names: "bypasses/+"},
	{line: "tenant bypass delete $bypasses", names: "bypasses/$bypasses"},
	{line: "DELETE bypasses/$bypasses", names: "bypasses/$bypasses"},
	{line: "logs capture create $word --tenant $who --route $route --status 5xx --sample 0.5 --for 1h --reason r", names: "captures/$word"},
	{line: "POST captures", input: `"name": "$word", ` + forAnHour, names: "captures/$word"},
	{line: "logs capture delete $captures", names: "captures/$captures"},
	{line: "DELETE captures/$captures", names: "captures/$captures"},
	{line: "alert silence create --rule p99 --label tenant=$who --for 1h --reason r", names: "silences/+"},
	{line: "POST silences", input: `"rule": "p99", ` + forAnHour, names: "silences/+"},
	{line: "alert silence delete $silences", names: "silences/$silences"},
	{line: "DELETE silences/$silences", names: "silences/$silences"},
	{line: "service drain app http://127.0.0.1:1 --for 1h --reason r", names: "drains/+"},
	{line: "service undrain $drains", names: "drains/$drains"},
	{line: "POST drains", input: `"service": "app", "endpoint": "http://127.0.0.1:2", ` + forAnHour, names: "drains/+"},
	{line: "DELETE drains/$drains", names: "drains/$drains"},
	{line: "reload"},
	{line: "POST config:reload"},

	// A public suffix is refused. The gateway would look up any other name in DNS.
	{line: "tenant domain create $who com --proxied", names: "domains/com", mayDoNothing: true},
	{line: "POST domains", input: `"tenant": "$who", "name": "com"`, names: "domains/com", mayDoNothing: true},
	{line: "tenant domain delete $domains", names: "domains/$domains", mayDoNothing: true},
	{line: "DELETE domains/$domains", names: "domains/$domains", mayDoNothing: true},

	{line: "tenant delete $who", names: "tenants/$tenants accounts/$tenants keys domains"},
	{line: "DELETE tenants/$who", names: "tenants/$tenants accounts/$tenants keys domains"},
}

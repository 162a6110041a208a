package released

import (
	"fmt"
	"math/rand/v2"
	"net/url"
	"slices"
	"strings"

	"sluice/test/internal/releases"
)

// scriptLine is a line that a script may have. In its text, WHO stands for a tenant and N for a number. It is a command,
// a call of the admin API with its body, or apply with its file.
type scriptLine struct {
	text     string
	optional []string // groups of flags, each present or absent
	since    int      // the first release that has it
	urgent   bool     // it may select a tenant by its name
	reads    bool
	grants   bool // a key or a client
}

var scriptLines = []scriptLine{
	{text: "tenant set WHO --notes n", optional: []string{"--tier premium", "--requests N", "--dry-run"}},
	{text: "tenant set WHO --requests N", optional: []string{"--per 1m"}},
	{text: "tenant set WHO --tier monthly", since: releases.V02},
	{text: "tenant set WHO --billing-id cus_N", since: releases.V03},
	{text: "tenant set WHO --add-client cN", since: releases.V04, grants: true, optional: []string{"--create"}},
	{text: "tenant raise WHO --requests N --for 2h --reason r", optional: []string{"--per 1h"}},
	{text: "tenant suspend WHO --reason r", urgent: true},
	{text: "tenant suspend WHO --reason r --create", since: releases.V04},
	{text: "tenant resume WHO", urgent: true},
	{text: "tenant delete WHO"},
	{text: "tenant get WHO", reads: true},
	{text: "tenant list", reads: true},
	{text: "tier set premium --requests N", optional: []string{"--per 1h"}},
	{text: "key create --tenant WHO --name kN", grants: true, optional: []string{"--requests N", "--permission read"}},
	{text: "key list --tenant WHO", reads: true},
	{text: "ban create tenant=WHO --for 1h --reason r", urgent: true},
	{text: "ban exception create tenant=WHO --for 1h --reason r"},
	{text: "tenant bypass create --tenant WHO --for 1h --reason r"},
	{text: "tenant session delete --tenant WHO --reason r", since: releases.V03, urgent: true},
	{text: `apply tenants: {"WHO": {notes: nN}}`},
	{text: `apply tenants: {"WHO": {limit: {requests: N}}}`, optional: []string{"--prune"}},
	{text: `PUT tenants/WHO {"notes": "nN"}`},
	{text: `PATCH tenants/WHO {"tier": "premium"}`},
	{text: `DELETE tenants/WHO`},
	{text: `GET tenants/WHO`},
	{text: `GET tenants/WHO/usage`},
	{text: `GET keys?tenant=WHO`},
	{text: `POST tenants/WHO/suspend {"reason": "r"}`, urgent: true},
	{text: `POST keys {"tenant": "WHO", "name": "kN"}`, grants: true},
	{text: `POST keys {"tenant": "org_1", "name": "kN", "key": "NULL"}`, since: releases.V04},
	{text: meteredRequests, since: releases.V03},
}

// meteredRequests is a line that sends requests with a measured cost, and reads the usage report.
const meteredRequests = "metered requests"

// scriptTenants are those that each script begins with.
var scriptTenants = map[string]string{
	"org_1": `{"name": "Globex", "tier": "premium"}`, "org_2": `{"name": "Acme Inc"}`, "initech": `{"tier": "monthly"}`,
}

// Texts for WHO. The unusual ones come in the second half of a script, because a corrected result usually ends it.
var (
	usualTenants   = []string{"org_1", "org_2", "initech"}
	unusualTenants = []string{"globex", "Globex", "Acme Inc", "initec", "INITECH", "hooli"}
)

// scriptStep is a line with its values.
type scriptStep struct {
	scriptLine
	tenant string
	number int
	flags  []string
}

func generateScript(seed uint64, release int) (script []scriptStep) {
	random := rand.New(rand.NewPCG(seed, 0))
	pick := func(texts []string) string { return texts[random.IntN(len(texts))] }
	const steps = 20
	for len(script) < steps {
		s := scriptStep{scriptLine: scriptLines[random.IntN(len(scriptLines))], tenant: pick(usualTenants)}
		if len(script) >= steps/2 && random.IntN(2) == 0 {
			s.tenant = pick(unusualTenants)
		}
		s.number = []int{7, 2000, 50000}[random.IntN(3)]
		for _, group := range s.optional {
			if random.IntN(2) == 0 {
				s.flags = append(s.flags, strings.Fields(group)...)
			}
		}
		if s.since <= release {
			script = append(script, s)
		}
	}
	return script
}

func (s scriptStep) String() string {
	return s.fill(strings.Join(append([]string{s.text}, s.flags...), " "), s.tenant)
}

func (s scriptStep) fill(text, tenant string) string {
	return strings.NewReplacer("WHO", tenant, "NULL", "NULL", "N", fmt.Sprint(s.number)).Replace(text)
}

// call returns the step as a call of the admin API, if it is one.
func (s scriptStep) call() (method, path, body string, isCall bool) {
	method, rest, _ := strings.Cut(s.text, " ")
	path, body, _ = strings.Cut(rest, " ")
	return method, s.fill(path, url.PathEscape(s.tenant)), s.fill(body, s.tenant), method == strings.ToUpper(method)
}

// command returns the arguments of a step that is a command, and its standard input.
func (s scriptStep) command() (args []string, input string) {
	words := strings.Fields(s.text)
	if file, isApply := strings.CutPrefix(s.text, "apply "); isApply {
		words, input = []string{"config", "apply", "-f", "-"}, s.fill(file, s.tenant)
	}
	for _, word := range slices.Concat(words, s.flags) {
		args = append(args, s.fill(word, s.tenant))
	}
	return args, input
}

func (s scriptStep) has(part string) bool { return strings.Contains(s.String(), part) }

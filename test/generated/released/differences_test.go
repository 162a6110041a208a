package released

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"sluice/internal/testkit"
	"sluice/test/internal/releases"
)

// correction is a wrong result of some releases. Only a correction may make this version differ from a release.
type correction struct {
	releases  []int
	changelog string // words of its entry
	wrong     string
	explains  func(d *difference) bool
}

// difference is a step whose result, or the state after which, is another with this version.
type difference struct {
	step            scriptStep
	known, isName   bool // before the step, its tenant was a known id; it was a tenant's name
	then, now       scriptResult
	before, changed scriptState // of this version
}

// keptOthers reports whether this version has changed the settings of no tenant but the one in the step.
func (d *difference) keptOthers() bool {
	for id, settings := range d.before.tenants() {
		if id != d.step.tenant && releases.Lost(id, settings, d.changed.tenants()[id]) != "" {
			return false
		}
	}
	return true
}

// leftOnlySuspension reports whether this version has reduced the settings of a suspended tenant to its suspension.
func (d *difference) leftOnlySuspension() bool {
	for id, settings := range d.changed.tenants() {
		members, _ := settings.(map[string]any)
		was, _ := d.before.tenants()[id].(map[string]any)
		if len(members) == 1 && members["suspended"] != nil && was["suspended"] != nil {
			return true
		}
	}
	return false
}

func (d *difference) isValidID() bool { return !strings.Contains(d.step.tenant, " ") }

var corrections = []correction{
	{
		releases: []int{releases.V04}, changelog: "Commands no longer take an id for a name",
		wrong: "A new id selected the tenant that had it as its name.",
		explains: func(d *difference) bool {
			takesNames := d.step.urgent || d.step.reads
			return d.isName && d.isValidID() && !d.known && !takesNames && d.keptOthers()
		},
	},
	{
		releases: []int{releases.V04}, changelog: "Keys, clients and domains are given to an id",
		wrong:    "A name, which a customer can choose, got another tenant's key or client.",
		explains: func(d *difference) bool { return d.isName && !d.isValidID() && d.step.grants && !d.now.ok() },
	},
	{
		releases: []int{releases.V04}, changelog: "An unknown id is a new tenant",
		wrong: "A step for a tenant before its first request failed, unlike in earlier releases.",
		explains: func(d *difference) bool {
			return !d.known && !d.isName && !d.then.ok() && d.now.ok() && (d.keptOthers() || d.step.has("--prune"))
		},
	},
	{
		releases: []int{releases.V04}, changelog: "placeholders are not imported as keys",
		wrong:    "NULL became a key.",
		explains: func(d *difference) bool { return d.step.has(`"NULL"`) && !d.now.ok() },
	},
	{
		releases: []int{releases.V04}, changelog: "A fixed cost is not added to a measured one",
		wrong: "The reported cost was more than the budget had counted.",
		explains: func(d *difference) bool {
			return d.step.text == meteredRequests && d.now.json == d.now.sentCost
		},
	},
	{
		releases: []int{releases.V01, releases.V02, releases.V03, releases.V04}, changelog: "`apply` keeps a suspension",
		wrong: "An unchanged file resumed a suspended tenant, ended its raise, and removed its billing id.",
		explains: func(d *difference) bool {
			return d.step.has("apply") && d.now.ok() && strings.Contains(d.now.messages, "kept")
		},
	},
	{
		releases: []int{releases.V01, releases.V02, releases.V03, releases.V04}, changelog: "a suspension outlives a deletion",
		wrong: "Deleting a suspended tenant let its tokens back in.",
		explains: func(d *difference) bool {
			deletes := d.step.has("tenant delete") || d.step.has("DELETE tenants/")
			return deletes && d.now.ok() && d.leftOnlySuspension() && (d.keptOthers() || d.isName)
		},
	},
	{
		releases: []int{releases.V01, releases.V02, releases.V03, releases.V04}, changelog: "A raise never lowers a limit",
		wrong:    "A raise locked a tenant out.",
		explains: func(d *difference) bool { return d.now.ok() && strings.Contains(d.now.messages, "never lowers") },
	},
	{
		releases: []int{releases.V01, releases.V02, releases.V03}, changelog: "a command keeps the window",
		wrong: "A new number turned a monthly limit into an hourly one, and removed its burst.",
		explains: func(d *difference) bool {
			return d.step.has("tenant ") && d.step.has("--requests") && !d.step.has("--per") && d.then.ok() && d.now.ok()
		},
	},
	{
		releases: []int{releases.V01, releases.V02, releases.V03}, changelog: "still take names",
		wrong: "A name found nothing, or a suspension or a ban by name had no effect.",
		explains: func(d *difference) bool {
			takesNames := d.step.urgent || d.step.reads || (!d.isValidID() && (!d.step.grants || !d.now.ok()))
			return d.isName && !d.known && takesNames
		},
	},
	{
		releases: []int{releases.V01, releases.V02, releases.V03}, changelog: "`apply --prune` changes nothing",
		wrong: "A file with a tenant's name in place of its id deleted that tenant.",
		explains: func(d *difference) bool {
			return d.isName && !d.known && d.step.has("--prune") && !d.now.ok() && d.keptOthers()
		},
	},
}

// correctionOf returns the correction that explains a difference from a release, or nil.
func correctionOf(release int, d *difference) *correction {
	for i, c := range corrections {
		if slices.Contains(c.releases, release) && c.explains(d) {
			return &corrections[i]
		}
	}
	return nil
}

func TestEachCorrectionIsInTheChangelog(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile(filepath.Join(testkit.Root(t), "CHANGELOG.md"))
	if err != nil {
		t.Fatal(err)
	}
	changelog := strings.Join(strings.Fields(string(text)), " ")
	for _, c := range corrections {
		if !strings.Contains(changelog, c.changelog) {
			t.Errorf("the changelog lacks %q, which corrects: %s", c.changelog, c.wrong)
		}
	}
}

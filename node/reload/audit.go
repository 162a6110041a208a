package reload

import (
	"maps"
	"net/http"
	"reflect"
	"slices"
	"time"

	"go.yaml.in/yaml/v3"

	"sluice/conf"
	"sluice/internal/must"
	"sluice/node/admin/configapi"
	"sluice/tenant/store"
)

// maxChanges is how many changed settings a result and an audit entry list.
const maxChanges = 50

// describe returns what a new configuration changes, for the operator and for the audit log.
func describe(was, now *conf.Document, edited []conf.NamedFile) (*configapi.Applied, *store.Entry) {
	all := append(conf.Changes(was, now), changesOf(edited, now)...)
	listed := append([]conf.Change{}, all[:min(len(all), maxChanges)]...)
	applied := &configapi.Applied{Time: time.Now().UTC(), Changes: listed, More: len(all) - len(listed)}
	return applied, changeEntry(was.Hash(), now, all, changedSections(was, now, edited))
}

// changeEntry returns the audit entry for the change from the configuration with a hash to now.
func changeEntry(hash string, now *conf.Document, changes []conf.Change, sections []string) *store.Entry {
	before, after := map[string]string{}, map[string]string{}
	for _, c := range changes[:min(len(changes), maxChanges)] {
		before[c.Path] = c.Old
		after[c.Path] = c.New
	}
	members := map[string]any{"hash": now.Hash(), "changed": sections, "settings": after}
	if len(changes) > maxChanges {
		members["more_settings"] = len(changes) - maxChanges
	}
	e := fileEntry(now)
	e.Before = must.JSON(map[string]any{"hash": hash, "settings": before})
	e.After = must.JSON(members)
	return e
}

// merged returns one report for two changes. earlier may be nil.
func merged(earlier, later *configapi.Applied) *configapi.Applied {
	if earlier == nil {
		return later
	}
	all := slices.Clone(earlier.Changes)
	for _, c := range later.Changes {
		if !slices.Contains(all, c) {
			all = append(all, c)
		}
	}
	listed := all[:min(len(all), maxChanges)]
	more := earlier.More + later.More + len(all) - len(listed)
	return &configapi.Applied{Time: later.Time, Changes: listed, More: more}
}

// rejectionEntry returns the audit entry for a file that has not replaced the configuration in force.
func rejectionEntry(inForce *conf.Document, reason error) *store.Entry {
	e := fileEntry(inForce)
	e.Status = http.StatusUnprocessableEntity
	e.Reason = "rejected: " + reason.Error()
	e.Before = must.JSON(map[string]any{"hash": inForce.Hash()})
	return e
}

func fileEntry(doc *conf.Document) *store.Entry {
	return &store.Entry{
		Time: time.Now(), Operator: "configuration file", Method: "file", Address: doc.Node.Name,
		Action: "reload", Kind: "configuration", ID: doc.File(), Status: http.StatusOK,
	}
}

// changedSections returns the names of the sections that differ. When only secrets differ, it returns
// "secrets".
func changedSections(was, now *conf.Document, edited []conf.NamedFile) []string {
	sections := func(d *conf.Document) (all map[string]any) {
		if text, err := conf.Effective(d); err != nil || yaml.Unmarshal(text, &all) != nil {
			return nil
		}
		return all
	}
	before, after := sections(was), sections(now)
	names := slices.AppendSeq(slices.Collect(maps.Keys(before)), maps.Keys(after))
	names = slices.DeleteFunc(names, func(name string) bool { return reflect.DeepEqual(before[name], after[name]) })
	for _, file := range edited {
		names = append(names, sectionOf(file.Setting))
	}
	if len(names) == 0 {
		return []string{"secrets"}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

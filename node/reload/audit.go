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

// fileEntry returns the audit entry for a changed configuration file: which sections changed, or why it was
// refused.
func fileEntry(path, node string, was, now *conf.Document, result *configapi.Reloaded) store.Entry {
	e := store.Entry{
		Time: time.Now(), Operator: "configuration file", Method: "file", Address: node,
		Action: "reload", Kind: "configuration", ID: path, Status: http.StatusOK,
		Before: must.JSON(map[string]any{"hash": was.Hash()}),
	}
	if err := result.Problems.Err(); err != nil {
		e.Status, e.Reason = http.StatusUnprocessableEntity, "rejected: "+err.Error()
		return e
	}
	e.After = must.JSON(map[string]any{"hash": now.Hash(), "changed": changedSections(was, now)})
	return e
}

// changedSections returns the names of the sections that differ. When only secrets differ, it returns
// "secrets".
func changedSections(was, now *conf.Document) []string {
	sections := func(d *conf.Document) (all map[string]any) {
		if text, err := conf.Effective(d); err != nil || yaml.Unmarshal(text, &all) != nil {
			return nil
		}
		return all
	}
	before, after := sections(was), sections(now)
	names := slices.AppendSeq(slices.Collect(maps.Keys(before)), maps.Keys(after))
	names = slices.DeleteFunc(names, func(name string) bool { return reflect.DeepEqual(before[name], after[name]) })
	if len(names) == 0 {
		return []string{"secrets"}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

package cli

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"sluice/tenant/store"
)

// sluice config apply removes a setting that its file omits, unless the setting is in runTimeSettings. So somebody must decide
// for each new field of a tenant whether files own it.
func TestEachSettingOfATenantIsKeptOrReplacedOnPurpose(t *testing.T) {
	replacedByFiles := []string{"name", "tier", "limit", "limits", "routes", "notes", "clients"}
	setByTheStore := []string{"id", "revision", "updated_at", "updated_by"}

	decided := slices.Concat(runTimeSettings, replacedByFiles, setByTheStore)
	for _, field := range reflect.VisibleFields(reflect.TypeFor[store.Tenant]()) {
		if field.Anonymous || !field.IsExported() {
			continue
		}
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		at := slices.Index(decided, name)
		if at < 0 {
			t.Errorf("store.Tenant.%s is new: add it to runTimeSettings, or to a list in this test", field.Name)
			continue
		}
		decided = slices.Delete(decided, at, at+1)
	}
	if len(decided) > 0 {
		t.Errorf("%q are listed twice, or are no fields of store.Tenant", decided)
	}
}

package reload

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sluice/internal/must"
	"sluice/internal/testkit"
)

func TestSavingARuleFileOrItsListReloads(t *testing.T) {
	f := follow(t)
	dir := t.TempDir()
	rules, list := filepath.Join(dir, "own.conf"), filepath.Join(dir, "list")
	replace := func(name, text string) {
		save(t, name+".new", text)
		must.Do(os.Rename(name+".new", name))
	}
	replace(rules, "# none yet")
	replace(f.o.File, oneRoute+"waf: {rules: ['"+rules+"']}")
	f.next(t)
	for _, edit := range [][2]string{{rules, `SecRule ARGS "@pmf list" "id:1,deny"`}, {list, "one"}, {list, "two"}} {
		replace(edit[0], edit[1])
		if got := f.next(t).PinnedRules()[edit[0]]; got != edit[1] {
			t.Fatalf("%s is applied with %q, want %q", edit[0], got, edit[1])
		}
	}
	replace(list, "")
	testkit.Await(t, "the emptied list is rejected", func() bool {
		err := f.Trouble()
		return err != nil && strings.Contains(err.Error(), "now empty")
	})
	if result, ok := f.Reload(t.Context()); !ok || !result.Changed {
		t.Errorf("the emptied list is not applied on request: %+v", result)
	}
}

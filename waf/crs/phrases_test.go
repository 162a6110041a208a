package crs

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"sluice/internal/testkit/long"
)

// The rule sets live at the same time, as during a reload.
func TestOperatorsMayShareAnArgument(t *testing.T) {
	long.Test(t)
	for _, condition := range []string{`ARGS "@pm marlin"`, `ARGS "@restpath marlin"`, `ARGS:/marlin/ "!@pm tuna"`} {
		e, err := withRules(t, `SecRule `+condition+` "id:1,phase:1,deny"`)
		if err != nil {
			t.Fatalf("%s: %v", condition, err)
		}
		if _, v := same(t, e, condition, get("/?marlin=marlin")); !v.Refused {
			t.Errorf("%s does not match", condition)
		}
	}
}

// The engine caches an expression for bytes and one for keys under the same text.
func TestAPanicOfTheEngineIsAnError(t *testing.T) {
	_, err := withRules(t, `SecRule ARGS:/\xfe\xfd/ "@rx \xfe\xfd" "id:1,phase:1,deny"`)
	if err == nil || !strings.Contains(err.Error(), "firewall rules") {
		t.Errorf("%v, want the error of the step", err)
	}
}

func TestReplacedAndRejectedRulesAreFreed(t *testing.T) {
	long.Test(t)
	const rule = `SecRule ARGS "@pmFromFile list" "id:1,phase:1,deny"` + "\n"
	heapAfter := func(edit int) int64 {
		var list strings.Builder
		for i := range 3000 {
			fmt.Fprintf(&list, "%d-phrase-of-edit-%d\n", i, edit)
		}
		for _, mistake := range []string{"", "SecRuleRemoveById 4711", `SecAction "id:2,denied"`} {
			files := Files{"own": rule + mistake, "list": list.String()}
			e, err := NewRuleSet(Profile{Paranoia: 1, Rules: []string{"own"}, Files: files})
			if (err == nil) != (mistake == "") {
				t.Fatalf("with %q: %v", mistake, err)
			}
			if err == nil {
				e.Close()
			}
		}
		for range 3 { // pools keep their items for two cycles
			runtime.GC()
		}
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	first := heapAfter(0)
	heapAfter(1)
	heapAfter(2)
	growth := heapAfter(3) - first
	t.Logf("the heap has grown by %d bytes", growth)
	if growth > 1<<20 {
		t.Error("want less than 1 MiB")
	}
}

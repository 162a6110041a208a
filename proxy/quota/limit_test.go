package quota

import (
	"testing"

	"sluice/limiter"
	"sluice/tenant/plan"
)

// RFC 9651 §4.2.5: a String has only printable ASCII.
func TestPlansHaveTheBoundsOfTheLimiter(t *testing.T) {
	if plan.MaxSteps != limiter.MaxRequests || plan.MaxWindow != limiter.MaxWindow {
		t.Error("package plan has other bounds than package limiter")
	}
}

func TestNamesAreStringsOfStructuredFields(t *testing.T) {
	for name, want := range map[string]string{
		"tenant": `"tenant"`, "route:GET /a/{b}/*": `"route:GET /a/{b}/*"`, `a"b\c`: `"a\"b\\c"`,
		"route:/a%20b": `"route:/a%20b"`,
		"route:größe":  `"route:gr%C3%B6%C3%9Fe"`, "路由 100%": `"%E8%B7%AF%E7%94%B1%20100%25"`,
	} {
		if got := fieldString(name); got != want {
			t.Errorf("%q: %s, want %s", name, got, want)
		}
	}
}

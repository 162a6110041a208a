package race

import (
	"flag"
	"fmt"
	"strings"
	"testing"
)

// The marks: the key of an attribute of a test, and a line that a package prints.
const (
	TestMark    = "norace"
	PackageMark = "norace: this package only computes, so its tests run without the race detector"
)

// On reports whether the race detector is on, for a test that then checks less.
func On(t testing.TB) bool {
	if enabled {
		t.Attr(TestMark, "true")
	}
	return enabled
}

// Skip skips a test that the race detector would disturb or slow down.
func Skip(t testing.TB) {
	t.Helper()
	if On(t) {
		t.Skip("it runs without the race detector")
	}
}

// SkipPackage is for the TestMain of a package whose tests compute in one goroutine, and do not depend on time. With
// the race detector, only the named tests run, or those that -run selects.
func SkipPackage(concurrent ...string) {
	flag.Parse()
	if run := flag.Lookup("test.run").Value; enabled && run.String() == "" {
		fmt.Println(PackageMark)
		_ = run.Set("^(" + strings.Join(concurrent, "|") + ")$") // a string flag takes any value
	}
}

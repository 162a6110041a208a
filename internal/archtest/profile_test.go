package archtest

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// staleShare is the share of the recorded calls that may be from or to functions which are gone.
const staleShare = 0.05

// The compiler finds a function in the recorded profile by its name. One that has moved is no longer optimised.
func TestTheRecordedProfileNamesTodaysFunctions(t *testing.T) {
	declared := declaredFunctions(t)
	isGone := func(symbol string) bool { return isOurs(symbol) && !declared[functionOf(symbol)] }
	var ours, stale float64
	for _, c := range recordedCalls(t) {
		if isOurs(c.caller) || isOurs(c.callee) {
			ours += c.samples
		}
		if isGone(c.caller) || isGone(c.callee) {
			stale += c.samples
		}
	}
	if ours == 0 || stale > staleShare*ours {
		t.Errorf("%.0f of %.0f samples in default.pgo name functions that are gone: make pgo", stale, ours)
	}
}

func TestFunctionOf(t *testing.T) {
	for symbol, want := range map[string]string{
		"sluice/proxy.(*Gateway).finish":                             "sluice/proxy.Gateway.finish",
		"sluice/proxy.(*Gateway).finish.func1.2":                     "sluice/proxy.Gateway.finish",
		"sluice/proxy.(*Gateway).finish-fm":                          "sluice/proxy.Gateway.finish",
		"sluice/proxy.New.gowrap1":                                   "sluice/proxy.New",
		"sluice/proxy.walk-range1":                                   "sluice/proxy.walk",
		"sluice/internal/shardmap.(*Map[go.shape.[]int,string]).Get": "sluice/internal/shardmap.Map.Get",
	} {
		if got := functionOf(symbol); got != want {
			t.Errorf("%s: got %s, want %s", symbol, got, want)
		}
	}
}

type recordedCall struct {
	caller, callee string
	samples        float64
}

// recordedCalls reads the profile as the compiler does: a title, and three lines for each call.
func recordedCalls(t *testing.T) (calls []recordedCall) {
	out, err := exec.Command("go", "tool", "preprofile", "-i", "../../cmd/sluice/default.pgo").Output()
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(strings.TrimSpace(string(out)), "\n")
	for call := range slices.Chunk(lines[1:], 3) {
		_, weight, _ := strings.Cut(call[2], " ")
		samples, err := strconv.ParseFloat(weight, 64)
		if err != nil {
			t.Fatal(err)
		}
		calls = append(calls, recordedCall{caller: call[0], callee: call[1], samples: samples})
	}
	return calls
}

func isOurs(symbol string) bool { return strings.HasPrefix(symbol, "sluice/") }

// decoration matches what the compiler adds to a declared name: type arguments, a receiver's pointer, and closures.
var decoration = regexp.MustCompile(`\[.*\]|[(*)]|(\.(func|gowrap|deferwrap)\d|-range\d|-fm).*`)

// functionOf returns the declared function in which the code of a symbol stands.
func functionOf(symbol string) string { return decoration.ReplaceAllString(symbol, "") }

// declaredFunctions returns the functions and methods of the module, spelled as by functionOf.
func declaredFunctions(t *testing.T) map[string]bool {
	declared := map[string]bool{}
	for _, file := range tracked(t, "*.go", ":!*_test.go", ":!*/testdata/*") {
		syntax, err := parser.ParseFile(token.NewFileSet(), file, content(t, file), parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		prefix := path.Join("sluice", path.Dir(file)) + "."
		declared[prefix+"init"] = true // has the closures of variables
		for _, d := range syntax.Decls {
			f, ok := d.(*ast.FuncDecl)
			if !ok {
				continue
			}
			name := f.Name.Name
			if f.Recv != nil {
				name = types.ExprString(f.Recv.List[0].Type) + "." + name
			}
			declared[functionOf(prefix+name)] = true
		}
	}
	return declared
}

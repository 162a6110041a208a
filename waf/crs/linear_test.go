package crs

import (
	"fmt"
	"io"
	"math"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/corazawaf/coraza/v3"

	"sluice/internal/must"
	"sluice/waf/prefilter"
	"sluice/waf/seclang"
)

// Twice the input must take about twice the work, in the engine and in the prefilter.
func TestEachTransformationTakesLinearTime(t *testing.T) {
	for _, name := range findInSource(t, engineModule, "internal/transformations/*.go", `\tRegister\("(\w+)"`) {
		t.Run(name, func(t *testing.T) { checkRuleIsLinear(t, "@streq z", name, plainUnits()) })
	}
}

func TestEachOperatorTakesLinearTime(t *testing.T) {
	names := findInSource(t, engineModule, "internal/operators/*.go", `\tRegister\("(\w+)"`)
	// These two only pass the value to a program or a name server.
	names = slices.DeleteFunc(names, set("inspectFile rbl").has)
	for _, name := range append(names, sqlOperator, "lazyRx", "lazyPmFromFile", ownPrefix+"pm") {
		t.Run(name, func(t *testing.T) {
			units := plainUnits()
			switch name {
			case "detectSQLi", sqlOperator:
				units = append(units, sqlUnits()...)
			case "detectXSS":
				units = append(units, htmlWords(t)...)
			}
			checkRuleIsLinear(t, "@"+name+" "+validArgument(name), "none", units)
		})
	}
}

func plainUnits() []string { return append(separators(), "a", "A", "0", "a  ", "a /") }

// sqlUnits returns tokens that libinjection folds, so that it reads to the end of the value.
func sqlUnits() []string {
	units := []string{"dıv.", "OR.", "INT.1e", "DIV.1eSYS.STRAGG.1e", "INT.1e1.e", "1aaaaaaa."}
	for _, separator := range separators() {
		units = append(units, "DIV"+separator)
	}
	return units
}

// validArgument returns a valid argument for an operator. Its texts begin like many inputs, and match none.
func validArgument(operator string) string {
	switch operator {
	case "rx", "lazyRx":
		return `^(?:a|\.)+z$`
	case "pmFromFile", "pmf", "lazyPmFromFile", "pmFromDataset":
		return "phrases"
	case "ipMatchFromFile", "ipMatchF", "ipMatchFromDataset":
		return "addresses"
	case "ipMatch":
		return "192.0.2.1"
	case "validateByteRange":
		return "1-255"
	case "validateNid":
		return `us ^\d+$`
	case "validateSchema":
		return "schema.json"
	}
	return "aaz"
}

const linearDatasets = "SecDataset phrases `\naaz\n`\nSecDataset addresses `\n192.0.2.1\n`\n"

var linearFiles = fstest.MapFS{
	"phrases":            {Data: []byte("aaz\n../z\n")},
	"@owasp_crs/phrases": {Data: []byte("aaz\n../z\n")},
	"addresses":          {Data: []byte("192.0.2.1\n")},
	"schema.json":        {Data: []byte(`{"type":"object"}`)},
}

// checkRuleIsLinear gives repetitions of each unit to one rule.
func checkRuleIsLinear(t *testing.T, operator, transformation string, units []string) {
	registerOperators()
	rule := fmt.Sprintf(`SecRule ARGS_GET "%s" "id:1,phase:1,pass,log,capture,t:%s"`, operator, transformation)
	engine, err := coraza.NewWAF(coraza.NewWAFConfig().WithRootFS(linearFiles).WithDirectives(linearDatasets + rule))
	if err != nil {
		t.Fatal(err)
	}
	defer engine.(io.Closer).Close()
	checkLinear(t, "engine", units, func(value string) {
		tx := engine.NewTransaction()
		defer tx.Close()
		tx.AddGetRequestArgument("a", value)
		tx.ProcessRequestHeaders()
	})
	rules := must.Get(seclang.Rules(must.Get(seclang.Split("custom.conf", rule))))
	source := Profile{Paranoia: 1}.source(&loaded{rules: rules}, nil)
	source.Files = linearFiles
	scan := must.Get(prefilter.Compile(source)).NewScan()
	checkLinear(t, "prefilter", units, func(value string) {
		scan.Reset()
		scan.Limit = math.MaxInt
		scan.Value(prefilter.ArgGet, "a", value)
	})
}

// checkLinear fails if the time of f grows faster than its input. A single doubling is lost in noise, so it compares
// the time for each byte across several. A quick look clears most units. Only one that also fails at a larger size, and
// in the best of several measurements, fails the test.
func checkLinear(t *testing.T, where string, units []string, f func(value string)) {
	t.Helper()
	for _, unit := range units {
		if timePerByte(t, unit, 16<<10, f) < 2*timePerByte(t, unit, 1<<10, f) {
			continue
		}
		const allowed = 6 // linear time gives 1, and quadratic time 64
		growth := math.Inf(1)
		for n := 0; n < 5 && growth > allowed; n++ {
			if n > 0 {
				runtime.GC()
			}
			growth = timePerByte(t, unit, 128<<10, f) / timePerByte(t, unit, 2<<10, f)
		}
		if growth > allowed {
			t.Fatalf("%s: a byte of repeated %q takes %.0f times as long in 128 KiB as in 2 KiB", where, unit, growth)
		}
	}
}

// timePerByte returns the CPU time of f for a value that no cache has, in nanoseconds.
func timePerByte(t *testing.T, unit string, size int, f func(value string)) float64 {
	var took time.Duration
	bytes := 0
	for took == 0 { // the clock may be coarse
		unseen++
		id := strings.ReplaceAll(fmt.Sprintf("%b", unseen), "0", "g") // one cache treats all digits alike
		value := repeatTo(unit, size) + sqlEnd + id
		begin := processorTime(t)
		f(value)
		took = processorTime(t) - begin
		bytes += len(value)
	}
	return float64(took) / float64(bytes)
}

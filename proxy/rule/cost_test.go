package rule

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
)

func withIDs(count int) *Input {
	ids := make([]string, count)
	for i := range ids {
		ids[i] = fmt.Sprintf("%x", i)
	}
	return &Input{Path: "/a", Header: http.Header{"X-Ids": {strings.Join(ids, ",")}, "X-Pattern": {"(a{30}){30}"}}}
}

func TestTheWorkForARequestIsBounded(t *testing.T) {
	const ids = `request.headers["x-ids"]`
	for _, text := range []string{
		ids + `.split(",").all(a, ` + ids + `.split(",").exists_one(b, a == b))`,
		ids + `.split(",").all(a, ` + ids + `.split(",").size() > 0) || true`,
		ids + `.split(",").all(a, size(` + ids + `) > 0)`,
		ids + `.split(",").all(a, ` + ids + `.lowerAscii() != "")`,
		ids + `.split(",").all(a, a.matches(a))`,
		`!` + ids + `.matches("(.?){500}x")`,
	} {
		r, problems := Compile(text)
		if r == nil {
			t.Fatalf("%s: %v", text, problems)
		}
		if err := r.Check(withIDs(20)); err != nil {
			t.Errorf("%s with a short list: %v", text, err)
		}
		if err := r.Check(withIDs(12_000)); err == nil || err.Error() != ErrTooCostly.Error() {
			t.Errorf("%s with a long list: %v, want %v", text, err, ErrTooCostly)
		}
	}
	r, _ := Compile(`!request.path.matches(request.headers["x-pattern"])`)
	if err := r.Check(withIDs(1)); err == nil || !strings.Contains(err.Error(), "too large") {
		t.Errorf("with a large pattern of the client: %v", err)
	}
}

func TestLargeRulesAreRefusedAloneAndTogether(t *testing.T) {
	for want, text := range map[string]string{
		"longer than 32 KiB": strings.Repeat("true && ", 5000) + "true",
		"too large":          `request.path.matches("` + strings.Repeat("a{1000}", 100) + `")`,
		"maps of maps":       "[1]" + strings.Repeat(".map(a, {a: a})", 40) + ".size() > 0",
	} {
		if r, problems := Compile(text); r != nil || !strings.Contains(problems[0].Message, want) {
			t.Errorf("%.30s…: %v, want %q", text, problems, want)
		}
	}
	c := Compiler{MaxBytes: 20}
	for i, text := range []string{`tier == "a"`, `tier == "a"`, `tier == "b"`} {
		if r, problems := c.Compile(text); (r == nil) != (i == 2) {
			t.Errorf("rule %d: %v", i, problems)
		}
	}
}

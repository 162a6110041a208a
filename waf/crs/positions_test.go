package crs

import (
	"flag"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"

	"sluice/internal/testkit/attacks"
	"sluice/internal/testkit/benign"
	"sluice/internal/testkit/crssuite"
	"sluice/internal/testkit/long"
)

var tables = flag.Bool("tables", false, "also compute the rows of the manual's tables that no test judges")

var showAt = flag.String("show", "", "print the attacks that pass, and the refused texts of the tuning half, at this position")

// position is a place in a request for a value.
type position struct {
	name  string
	with  func(value string) *Request
	texts float64 // percentage of the harmless texts that may be refused here; 0: texts do not stand here
}

func inMember(name, before, after string) func(string) *Request {
	return func(value string) *Request {
		return post("/api/notes", typeJSON, string(attacks.JSON(map[string]string{name: before + value + after})))
	}
}

var positions = []position{
	{"query", func(v string) *Request { return get("/api/notes?q=" + url.QueryEscape(v)) }, 0},
	{"form", func(v string) *Request { return post("/api/notes", typeForm, "text="+url.QueryEscape(v)) }, 1},
	{"JSON", inMember("comment", "", ""), 0.3},
	{"JSON id", inMember("id", "", ""), 0},
	{"JSON filter", inMember("filter", "", ""), 0},
	{"JSON code", inMember("code", "", ""), 0},
	{"JSON sentence", inMember("comment", "Thank you for the quick delivery of my order ", " and see you again soon."), 0},
	{"form sentence", func(v string) *Request {
		return post("/api/notes", typeForm, "text="+url.QueryEscape("Thank you for the quick delivery of my order "+v))
	}, 0},
	{"file name", func(v string) *Request {
		name := strings.NewReplacer("\n", "%0A", "\r", "%0D", "\x00", "%00", `"`, "%22").Replace(v) // as browsers do
		return post("/api/notes", "multipart/form-data; boundary=XyZ",
			"--XyZ\r\nContent-Disposition: form-data; name=\"file\"; filename=\""+name+".png\"\r\n\r\nx\r\n--XyZ--\r\n")
	}, 0},
	{"cookie", func(v string) *Request {
		r := get("/api/notes")
		r.Header.Set("Cookie", "note="+url.QueryEscape(v))
		return r
	}, 0},
}

// kitValues returns the attacks of the test kit that are single values.
func kitValues() (values []string) {
	for _, a := range attacks.All() {
		if a.Whole == nil {
			values = append(values, a.Value)
		}
	}
	return values
}

// suiteValues returns the arguments of the rule set's own tests in which it finds the attack that they are about.
func suiteValues(t *testing.T, plain *RuleSet) (values []string) {
	cases, err := crssuite.Load()
	if err != nil {
		t.Fatal(err)
	}
	set := &Settings{Threshold: 5, Limits: DefaultLimits}
	for i := range cases {
		c := &cases[i]
		if c.Rule < 921_000 || !plain.rules[c.Rule].finds || !slices.Contains(c.Want, c.Rule) {
			continue
		}
		args := new(texts).appendQuery(nil, queryOf(c.Target))
		if KindOf(c.Header.Get("Content-Type")) == KindForm {
			args = new(texts).appendQuery(args, string(c.Body))
		}
		for _, a := range args {
			if slices.Contains(ids(plain.Inspect(positions[0].with(a.value), set)), c.Rule) {
				values = append(values, a.value)
			}
		}
	}
	slices.Sort(values)
	return slices.Compact(values)
}

// refusedAt returns how many values a rule set refuses at a position, and how many were tried.
func refusedAt(e *RuleSet, p *position, values []string, step int, each func(string, *Verdict)) (refused, tried int) {
	set := &Settings{Threshold: 5, Limits: DefaultLimits}
	for i := 0; i < len(values); i += step {
		v := e.Inspect(p.with(values[i]), set)
		if tried++; v.Refused {
			refused++
		}
		if each != nil && p.name == *showAt {
			each(values[i], &v)
		}
	}
	return refused, tried
}

// No position stops fewer of the well-known attacks than the plain rule set, but for sentences, which stop three
// quarters. The log has the table of docs/internals/measurements.md.
func TestAttacksAreStoppedAtEveryPosition(t *testing.T) {
	long.Test(t)
	ours, plain := ruleSetOf(t, Profile{Paranoia: 1, Second: true}), ruleSetOf(t, Profile{Paranoia: 1, Web: true})
	kit, suite, step := kitValues(), []string(nil), sample(10)
	if step == 1 {
		suite = suiteValues(t, plain)
	}
	show := func(value string, v *Verdict) {
		if !v.Refused {
			t.Logf("passes: %.200q", value)
		}
	}
	for i := range positions {
		p := &positions[i]
		got, all := refusedAt(ours, p, kit, step, show)
		want, _ := refusedAt(plain, p, kit, step, nil)
		row := fmt.Sprintf("%-14s of %d well-known attacks %3d, plain %3d", p.name, all, got, want)
		if *tables {
			got, _ := refusedAt(ours, p, suite, 1, show)
			want, _ := refusedAt(plain, p, suite, 1, nil)
			row += fmt.Sprintf("; of the rule set's %d values %4d, plain %4d", len(suite), got, want)
		}
		if t.Log(row); strings.HasSuffix(p.name, "sentence") {
			want = 3 * all / 4
		}
		if got < want && step == 1 { // a sample is too small
			t.Errorf("%s: %d attacks are stopped, want %d", p.name, got, want)
		}
	}
}

// Texts that people wrote pass. The log has the table of docs/internals/measurements.md.
func TestHarmlessTextsPass(t *testing.T) {
	long.Test(t)
	all, err := benign.Texts()
	if err != nil {
		t.Fatal(err)
	}
	if len(all) < 10_000 {
		t.Fatalf("there are %d texts, want 10,000", len(all))
	}
	halves := map[bool][]string{}
	for _, text := range all {
		halves[text.Unseen] = append(halves[text.Unseen], text.Text)
	}
	ours, step := ruleSetOf(t, Profile{Paranoia: 1, Second: true}), sample(20)
	for i := range positions {
		p := &positions[i]
		if p.texts == 0 {
			continue
		}
		refused, tried := refusedAt(ours, p, halves[true], step, nil)
		share := 100 * float64(refused) / float64(tried)
		if share > p.texts && step == 1 {
			t.Errorf("%s: %.2f %% of the judging half are refused, want %.1f %% at most", p.name, share, p.texts)
		}
		if !*tables {
			continue
		}
		tuning, of := refusedAt(ours, p, halves[false], step, func(text string, v *Verdict) {
			if v.Refused {
				t.Logf("%v: %.300q", ids(*v), text)
			}
		})
		byPlain, _ := refusedAt(ruleSetOf(t, Profile{Paranoia: 1, Web: true}), p, halves[true], step, nil)
		t.Logf("%-5s judging half: %d of %d refused (%.2f %%), plain %.1f %%; tuning half: %d of %d (%.2f %%)", p.name,
			refused, tried, share, 100*float64(byPlain)/float64(tried), tuning, of, 100*float64(tuning)/float64(of))
	}
}

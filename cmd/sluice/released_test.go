package main

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"sluice/conf"
	"sluice/node/admin"
	"sluice/telemetry"
	"sluice/telemetry/payload"
	"sluice/telemetry/redact"
	"sluice/waf/event"
)

var record = flag.Bool("record", false, "write what this version offers to testdata/released instead of comparing")

// offers has the features of a version by name, such as a flag or a metric. The details of each are what
// users may rely on: accepted values, labels, or that it is optional.
type offers map[string][]string

func (o offers) add(name string, details ...string) { o[name] = append(o[name], details...) }

// TestWhatWasReleasedIsOffered compares this version with the recorded lists of the last release. New features
// are fine. A missing one breaks users' scripts, configurations or dashboards: restore it, or keep the old
// name beside the new one.
//
// The commit of a release records the lists:
//
//	go test ./cmd/sluice -run WhatWasReleased -record
func TestWhatWasReleasedIsOffered(t *testing.T) {
	lists := map[string]offers{
		"api": apiOffers(t), "commands": commandOffers(), "configuration": configurationOffers(t),
		"errors": errorOffers(t), "logs": logOffers(t), "metrics": metricOffers(t),
	}
	for list, now := range lists {
		file := filepath.Join("testdata/released", list+".txt")
		if *record {
			writeOffers(t, file, now)
			continue
		}
		for _, gone := range missing(t, file, now) {
			t.Errorf("%s has %s; this version does not", file, gone)
		}
	}
}

func TestMissingOffersAreNamed(t *testing.T) {
	file := filepath.Join(t.TempDir(), "old.txt")
	writeOffers(t, file, offers{"a": {"x", "y"}, "b": nil, "c d": {"optional"}})
	got := missing(t, file, offers{"a": {"z", "y"}, "c d": {"new", "optional"}, "e": nil})
	if want := []string{`"a" with "x"`, `"b"`}; !slices.Equal(got, want) {
		t.Errorf("missing %q, want %q", got, want)
	}
}

// writeOffers writes a line for each offer: its name, a tab, and its details.
func writeOffers(t *testing.T, file string, o offers) {
	t.Helper()
	var b bytes.Buffer
	for _, name := range slices.Sorted(maps.Keys(o)) {
		slices.Sort(o[name])
		fmt.Fprintln(&b, strings.Join(append([]string{name}, slices.Compact(o[name])...), "\t"))
	}
	if err := os.WriteFile(file, b.Bytes(), 0o644); err != nil {
		t.Fatal(err)
	}
}

// missing returns what the file lists and now does not have.
func missing(t *testing.T, file string, now offers) (gone []string) {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		words := strings.Split(strings.TrimSuffix(line, "\n"), "\t")
		details, offered := now[words[0]]
		if !offered {
			gone = append(gone, fmt.Sprintf("%q", words[0]))
			continue
		}
		for _, word := range words[1:] {
			if !slices.Contains(details, word) {
				gone = append(gone, fmt.Sprintf("%q with %q", words[0], word))
			}
		}
	}
	return gone
}

// commandOffers returns the commands and flags that help shows, and the aliases of those commands.
func commandOffers() offers {
	o := offers{}
	var walk func(path string, c *cobra.Command)
	walk = func(path string, c *cobra.Command) {
		o.add(path)
		c.InitDefaultHelpFlag()
		flags := func(f *pflag.Flag) {
			if f.Hidden {
				return
			}
			var details []string
			if f.Shorthand != "" {
				details = append(details, "-"+f.Shorthand)
			}
			if f.NoOptDefVal == "" {
				details = append(details, "value")
			}
			if f.Annotations[cobra.BashCompOneRequiredFlag] == nil {
				details = append(details, "optional")
			}
			o.add(path+" --"+f.Name, details...)
		}
		c.LocalFlags().VisitAll(flags)
		c.InheritedFlags().VisitAll(flags)
		for _, child := range c.Commands() {
			if child.Hidden {
				continue
			}
			for _, name := range append(child.Aliases, child.Name()) {
				walk(path+" "+name, child)
			}
		}
	}
	walk("sluice", newRoot())
	return o
}

// schemaOffers lists what a JSON Schema describes. Optional members of a request must stay optional, and
// required members of a response must stay.
type schemaOffers struct {
	offers
	root     map[string]any
	response bool
}

func (s schemaOffers) walk(name string, schema map[string]any, within []string) {
	s.add(name)
	if ref, ok := schema["$ref"].(string); ok {
		if slices.Contains(within, ref) {
			return // a schema that contains itself
		}
		s.walk(name, s.resolve(ref), append(slices.Clip(within), ref))
	}
	for _, kind := range elements(schema["type"]) {
		s.add(name, fmt.Sprint(kind))
	}
	for _, value := range elements(schema["enum"]) {
		s.add(name, "="+fmt.Sprint(value))
	}
	for _, key := range []string{"anyOf", "oneOf", "allOf"} {
		for _, part := range elements(schema[key]) {
			s.walk(name, object(part), within)
		}
	}
	members := map[string]any{}
	maps.Copy(members, object(schema["properties"]))
	for pattern, part := range object(schema["patternProperties"]) {
		if member, isOneName := strings.CutSuffix(strings.TrimPrefix(pattern, "^"), "$"); isOneName {
			members[member] = part // a retired setting
		}
	}
	for member, part := range members {
		s.walk(name+"."+member, object(part), within)
		required := slices.Contains(elements(schema["required"]), any(member))
		switch {
		case s.response && required:
			s.add(name+"."+member, "always")
		case !s.response && !required:
			s.add(name+"."+member, "optional")
		}
	}
	if part := object(schema["items"]); part != nil {
		s.walk(name+"[]", part, within)
	}
	if part := object(schema["additionalProperties"]); part != nil {
		s.walk(name+".*", part, within)
	}
}

func (s schemaOffers) resolve(ref string) map[string]any {
	at := s.root
	for name := range strings.SplitSeq(strings.TrimPrefix(ref, "#/"), "/") {
		at = object(at[strings.NewReplacer("~1", "/", "~0", "~").Replace(name)])
	}
	return at
}

func object(v any) map[string]any {
	m, _ := v.(map[string]any)
	return m
}

// elements returns the elements of a list, or v itself as the only one.
func elements(v any) []any {
	switch v := v.(type) {
	case nil:
		return nil
	case []any:
		return v
	}
	return []any{v}
}

func decodeJSON(t *testing.T, text []byte) (v map[string]any) {
	t.Helper()
	if err := json.Unmarshal(text, &v); err != nil {
		t.Fatal(err)
	}
	return v
}

func configurationOffers(t *testing.T) offers {
	root := decodeJSON(t, conf.Schema())
	s := schemaOffers{offers: offers{}, root: root}
	s.walk("", root, nil)
	return s.offers
}

var pathParameter = regexp.MustCompile(`\{\w+\}`)

func apiOffers(t *testing.T) offers {
	root := decodeJSON(t, admin.Document())
	request := schemaOffers{offers: offers{}, root: root}
	response := request
	response.response = true
	follow := func(v any) map[string]any {
		m := object(v)
		if ref, ok := m["$ref"].(string); ok {
			return request.resolve(ref)
		}
		return m
	}
	for path, item := range object(root["paths"]) {
		for method, operation := range object(item) {
			name := strings.ToUpper(method) + " " + pathParameter.ReplaceAllString(path, "{}")
			operation := object(operation)
			if operation == nil {
				continue // it has the parameters of all methods
			}
			for _, v := range slices.Concat(elements(object(item)["parameters"]), elements(operation["parameters"])) {
				p := follow(v)
				if p["in"] == "path" {
					continue
				}
				parameter := fmt.Sprintf("%s %v %v", name, p["in"], p["name"])
				request.walk(parameter, object(p["schema"]), nil)
				if p["required"] != true {
					request.add(parameter, "optional")
				}
			}
			body := follow(operation["requestBody"])
			for media, content := range object(body["content"]) {
				request.walk(name+" takes "+media+" ", object(object(content)["schema"]), nil)
			}
			for status, v := range object(operation["responses"]) {
				response.add(name + " answers " + status)
				for media, content := range object(follow(v)["content"]) {
					if media != "application/problem+json" { // it is the same everywhere
						response.walk(name+" answers "+status+" "+media+" ", object(object(content)["schema"]), nil)
					}
				}
			}
		}
	}
	response.walk("problem", response.resolve("#/components/schemas/Problem"), nil)
	return request.offers
}

// rows returns the cells of the tables on a page, without backticks. Other tests compare these pages with
// the code.
func rows(t *testing.T, page, after string) (cells [][]string) {
	t.Helper()
	text, err := os.ReadFile("../../docs/" + page)
	if err != nil {
		t.Fatal(err)
	}
	_, rest, found := strings.Cut(string(text), after)
	if !found {
		t.Fatalf("docs/%s has no %q", page, after)
	}
	for line := range strings.Lines(rest) {
		if strings.HasPrefix(line, "## ") {
			break
		}
		if strings.HasPrefix(line, "| `") {
			cells = append(cells, strings.Split(strings.ReplaceAll(strings.Trim(line, "| \n"), "`", ""), " | "))
		}
	}
	return cells
}

func errorOffers(t *testing.T) offers {
	o := offers{}
	for _, row := range rows(t, "reference/errors.md", "\n| code |") {
		o.add(row[0], row[1])
	}
	return o
}

var (
	libraryMetric = regexp.MustCompile(`(?m)^((?:go|process)_\w+)(?:\{(.*)\})? `)
	labelValue    = regexp.MustCompile(`="[^"]*"`)
	bucketsOf     = regexp.MustCompile("(?m)^- (`sluice_.*`): ([0-9., ]+)$")
)

// libraryMetricOffers returns the metrics of the Go runtime and the process. The manual does not list them, so they
// come from a scrape.
func libraryMetricOffers(t *testing.T) offers {
	var scrape bytes.Buffer
	if _, err := telemetry.NewMetrics(telemetry.MetricsOptions{}).WriteTo(&scrape); err != nil {
		t.Fatal(err)
	}
	o := offers{}
	for _, m := range libraryMetric.FindAllStringSubmatch(scrape.String(), -1) {
		name, labels := m[1], labelValue.ReplaceAllString(m[2], "")
		if strings.HasPrefix(name, "process_pressure_") || strings.HasPrefix(name, "process_cgroup_") {
			continue // These depend on the kernel.
		}
		o[name] = strings.FieldsFunc(labels, func(r rune) bool { return r == ',' })
	}
	return o
}

func metricOffers(t *testing.T) offers {
	o := libraryMetricOffers(t)
	for _, row := range rows(t, "reference/metrics.md", "\n### sluice\n") {
		o.add(row[0], row[1])
		if labels := row[2]; labels != "–" {
			o.add(row[0], strings.Split(labels, ", ")...)
		}
	}
	text, err := os.ReadFile("../../docs/reference/metrics.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range bucketsOf.FindAllStringSubmatch(string(text), -1) {
		for name := range strings.SplitSeq(m[1], ", ") {
			for le := range strings.SplitSeq(m[2], ", ") {
				o.add(strings.Trim(name, "`"), "le="+le)
			}
		}
	}
	return o
}

// lineWriter keeps the last line that was written.
type lineWriter struct{ line []byte }

func (w *lineWriter) Write(line []byte) { w.line = bytes.Clone(line) }

func (w *lineWriter) WritePriority(line []byte) { w.Write(line) }

func logOffers(t *testing.T) offers {
	o := offers{}
	for _, row := range rows(t, "reference/logs.md", "\n## Fields\n") {
		if within, ok := strings.CutPrefix(row[1], "within "); ok {
			row[0] = within + "." + row[0]
		}
		o.add("access " + row[0])
	}
	var written lineWriter
	fields := func(log string) {
		for name := range decodeJSON(t, written.line) {
			o.add(log + " " + name)
		}
	}

	var e event.Event
	fill(t, reflect.ValueOf(&e).Elem())
	event.New(&written, redact.Default()).Write(&e)
	fields("security")

	var r telemetry.Record
	fill(t, reflect.ValueOf(&r).Elem())
	p := payload.New(payload.Options{Writer: &written, Redact: redact.Default()})
	now := time.Now()
	p.Use([]payload.Rule{{Name: "all", Sample: 1, Until: now.Add(time.Hour)}})
	c := p.Begin("route", "tenant", now)
	h := http.Header{"Content-Type": {"text/plain"}, "Content-Encoding": {"gzip"}}
	c.Request(h, []byte("cut"))
	c.Response(h, []byte("cut"))
	c.End(&r, "page=2", h, h)
	fields("payload")
	return o
}

// fill sets every field of a struct to a value other than zero, because logs leave out zero values.
func fill(t *testing.T, v reflect.Value) {
	t.Helper()
	for i := range v.NumField() {
		switch f := v.Field(i); f.Interface().(type) {
		case time.Time:
			f.Set(reflect.ValueOf(time.Unix(1_800_000_000, 0)))
		case netip.Addr:
			f.Set(reflect.ValueOf(netip.MustParseAddr("192.0.2.1")))
		default:
			switch f.Kind() {
			case reflect.String:
				f.SetString("word" + strconv.Itoa(i))
			case reflect.Bool:
				f.SetBool(true)
			case reflect.Int, reflect.Int64:
				f.SetInt(200)
			case reflect.Uint8:
				f.SetUint(1)
			case reflect.Struct:
				fill(t, f)
			case reflect.Float64:
				f.SetFloat(1)
			case reflect.Array:
				f.Index(0).SetUint(1)
			case reflect.Pointer:
				f.Set(reflect.New(f.Type().Elem()))
			default:
				t.Fatalf("no value for %s %s", v.Type().Field(i).Name, f.Type())
			}
		}
	}
}

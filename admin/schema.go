package admin

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/big"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"sluice/conf"
)

// This file checks bodies against the schemas of the document. It knows only the keywords of JSON Schema that these
// use, because the libraries compile the schemas of all drafts at the start of every process. A test refuses other
// keywords, and compares the results with those of a library.

// check returns the faults in the body of a call. It returns an error for text that is not JSON.
func (d *document) check(pattern string, body []byte) ([]Fault, error) {
	schema := d.byPattern[pattern].body()
	if schema == nil {
		panic("BUG: the OpenAPI document has no request body for " + pattern)
	}
	var value any
	dec := json.NewDecoder(bytes.NewReader(body))
	dec.UseNumber()
	if err := dec.Decode(&value); err != nil {
		return nil, err
	}
	if _, err := dec.Token(); !errors.Is(err, io.EOF) {
		return nil, errors.New("invalid character after top-level value")
	}
	if faults := unprintableTexts(nil, value); len(faults) > 0 {
		return faults, nil
	}
	v := validation{d: d}
	v.value("#", map[string]any(schema), value)
	return v.faults, nil
}

// validation collects the faults of one body. Each says what is wrong at a pointer, and what would be right.
type validation struct {
	d      *document
	faults faultList
}

func (v *validation) fault(at, format string, args ...any) {
	v.faults.member(at, fmt.Sprintf(format, args...))
}

func (v *validation) value(at string, schema, value any) {
	s := v.d.resolve(schema)
	if s == nil || tooManyFaults(v.faults) {
		return
	}
	is, wanted := typeOf(value), s.text("type")
	if wanted != "" && wanted != is && !(wanted == "integer" && isInteger(value)) {
		v.fault(at, "Is %s; it has to be %s.", article(is), article(wanted))
		return
	}
	if words := s.list("enum"); words != nil && !slices.Contains(words, value) {
		v.fault(at, "Is %v; it has to be %s.", value, joinValues(words, " or "))
		return
	}
	switch value := value.(type) {
	case string:
		v.text(at, s, value)
	case json.Number:
		v.number(at, s, value)
	case []any:
		v.size(at, s, "Items", len(value), "items", "Is empty.")
		for i, item := range value {
			v.value(at+"/"+strconv.Itoa(i), s["items"], item)
		}
	case map[string]any:
		v.size(at, s, "Properties", len(value), "members", "Is empty: name what to change.")
		v.members(at, s, value)
	}
}

// size checks n against the keywords min and max that end in bound. A minimum only refuses what is empty.
func (v *validation) size(at string, s object, bound string, n int, unit, empty string) {
	if s["min"+bound] != nil && n == 0 {
		v.faults.member(at, empty)
	}
	if most, ok := s["max"+bound].(int); ok && n > most {
		v.fault(at, "Has %d %s; it may have %d.", n, unit, most)
	}
}

func (v *validation) members(at string, s, given object) {
	for _, name := range s.list("required") {
		if _, there := given[name.(string)]; !there {
			v.fault(at+"/"+name.(string), "Is missing.")
		}
	}
	known, others := s.object("properties"), s["additionalProperties"]
	for _, name := range given.names() {
		switch at := at + "/" + escape(name); {
		case known[name] != nil:
			v.value(at, known[name], given[name])
		case others != false:
			v.value(at, others, given[name])
		case !tooManyFaults(v.faults):
			v.fault(at, "Is not known here; %s", conf.DidYouMean(name, "members", known.names()))
		}
		v.value("#", s["propertyNames"], name)
	}
}

func (v *validation) text(at string, s object, text string) {
	var err error
	switch s.text("format") {
	case "date-time":
		if _, err := time.Parse(time.RFC3339, strings.ToUpper(text)); err != nil || !matches(timeSyntax, text) {
			v.fault(at, "Is %q; write a time as 2026-12-31T18:00:00Z.", text)
			return
		}
	case "sluice-duration":
		_, err = conf.ParseDuration(text)
	case "sluice-period":
		_, err = conf.ParsePeriod(text)
	case "sluice-rate":
		_, err = conf.ParseRate(text)
	case "sluice-network":
		if _, err = netip.ParsePrefix(text); err != nil {
			err = fmt.Errorf("%q is not a network: write 192.0.2.0/24, or 192.0.2.7/32 for one address", text)
		}
	}
	if err != nil {
		v.faults.member(at, asSentence(err))
		return
	}
	v.size(at, s, "Length", utf8.RuneCountInString(text), "characters", "Is empty.")
	if pattern := s.text("pattern"); pattern != "" && !matches(pattern, text) {
		v.fault(at, "Is %q; write %s", text, s.text("description"))
	}
}

// timeSyntax is the time of day of RFC 3339 §5.6. Package time accepts more.
const timeSyntax = `(?i)T\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]([01]\d|2[0-3]):[0-5]\d)$`

// patterns has the *regexp.Regexp of each pattern that was needed.
var patterns sync.Map

func matches(pattern, text string) bool {
	compiled, ok := patterns.Load(pattern)
	if !ok {
		compiled, _ = patterns.LoadOrStore(pattern, regexp.MustCompile(pattern))
	}
	return compiled.(*regexp.Regexp).MatchString(text)
}

func (v *validation) number(at string, s object, text json.Number) {
	n := exact(text)
	if n == nil {
		return // no type of Go can hold it either, so decoding refuses it
	}
	if least := exact(s["minimum"]); least != nil && n.Cmp(least) < 0 {
		v.fault(at, "Is %s; it has to be %s at least.", decimals(n), decimals(least))
	}
	if most := exact(s["maximum"]); most != nil && n.Cmp(most) > 0 {
		v.fault(at, "Is %s; it has to be %s at most.", decimals(n), decimals(most))
	}
	got, _ := n.Float64() // as it is decoded: 1e-400 is more than 0, but becomes 0
	if above := exact(s["exclusiveMinimum"]); above != nil && big.NewFloat(got).Cmp(new(big.Float).SetRat(above)) <= 0 {
		v.fault(at, "ExclusiveMinimum: got %v, want %s.", got, decimals(above))
	}
}

// exact returns a number without rounding. It returns nil for nil, and for an exponent of more than a million.
func exact(number any) *big.Rat {
	n, _ := new(big.Rat).SetString(fmt.Sprint(number))
	return n
}

func isInteger(value any) bool {
	text, _ := value.(json.Number)
	n := exact(text)
	return n != nil && n.IsInt()
}

func typeOf(value any) string {
	switch value.(type) {
	case bool:
		return "boolean"
	case json.Number:
		return "number"
	case string:
		return "string"
	case []any:
		return "array"
	case map[string]any:
		return "object"
	}
	return "null"
}

func article(noun string) string {
	switch {
	case noun == "null":
		return noun
	case strings.IndexAny(noun, "aoi") == 0: // array, object, integer
		return "an " + noun
	}
	return "a " + noun
}

func joinValues(values []any, between string) string {
	texts := make([]string, len(values))
	for i, v := range values {
		texts[i] = fmt.Sprint(v)
	}
	return strings.Join(texts, between)
}

func decimals(r *big.Rat) string {
	return strings.TrimSuffix(strings.TrimRight(r.FloatString(6), "0"), ".")
}

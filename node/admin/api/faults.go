package api

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"sluice/conf"
	"sluice/tenant/store"
)

// DecodeAndCheck is [Call.Decode] for a body whose members need more checks than the schema has.
func DecodeAndCheck[T any](c *Call, v any, check func(*T) []Fault) error {
	body, err := c.body()
	if err != nil {
		return err
	}
	return addFaultsOfOthers(c.decodeAs(c.Pattern, body, v), body, check)
}

// addFaultsOfOthers runs check on the members of body that passed schema validation, and adds its faults to the schema
// errors in err, so that the client sees all faults at once.
func addFaultsOfOthers[T any](err error, body []byte, check func(*T) []Fault) error {
	refused, ok := errors.AsType[*Error](err)
	if !ok || len(refused.Faults) == 0 {
		return err
	}
	var members map[string]json.RawMessage
	if json.Unmarshal(body, &members) != nil {
		return err
	}
	for _, f := range refused.Faults {
		delete(members, memberOf(f))
	}
	var others T
	if text, failed := json.Marshal(members); failed != nil || json.Unmarshal(text, &others) != nil {
		return err
	}
	more := slices.DeleteFunc(check(&others), func(f Fault) bool { return members[memberOf(f)] == nil })
	refused.Faults = boundedFaults(append(refused.Faults, more...))
	return refused
}

// memberOf returns the name of the body's member that has the fault.
func memberOf(f Fault) string {
	name, _, _ := strings.Cut(strings.TrimPrefix(f.Pointer, "#/"), "/")
	return Unescape(name)
}

// WholeNumber reads a parameter that must be an integer between least and most, inclusive. usual is its default.
func (l *Faults) WholeNumber(v url.Values, name string, usual, least, most int) int {
	n, err := strconv.Atoi(cmp.Or(v.Get(name), strconv.Itoa(usual)))
	if err != nil || n < least || n > most {
		l.Parameter(name, fmt.Sprintf("is not a number from %d to %d", least, most))
	}
	return n
}

// Words reads a parameter that has some of the known words, with commas between them.
func (l *Faults) Words(v url.Values, name string, known []string) (list []string) {
	if text := v.Get(name); text != "" {
		list = strings.Split(text, ",")
	}
	if slices.ContainsFunc(list, func(word string) bool { return !slices.Contains(known, word) }) {
		l.Parameter(name, "names other things than "+strings.Join(known, ", "))
	}
	return list
}

// Scope reads the parameter scope, which may be absent.
func (l *Faults) Scope(v url.Values) string {
	scope := v.Get("scope")
	if scope != "" && scope != "node" && scope != "cluster" {
		l.Parameter("scope", "is not cluster or node")
	}
	return scope
}

// Faults collects the errors in a request, so that one response reports all of them.
type Faults []Fault

// Parameter adds a fault in a parameter, and Member adds one in the body.
func (l *Faults) Parameter(name, detail string) {
	*l = append(*l, Fault{Parameter: name, Detail: detail})
}

func (l *Faults) Member(pointer, detail string) {
	*l = append(*l, Fault{Pointer: pointer, Detail: detail})
}

// Err returns the error for the faults, or nil if there are none.
func (l Faults) Err() error {
	if len(l) == 0 {
		return nil
	}
	return Invalid(l...)
}

// CheckLimit adds a fault for each of the joined errors that check finds in a limit, which may be nil.
func (l *Faults) CheckLimit(check func(conf.Limit) error, pointer string, limit *store.Limit) {
	if limit == nil {
		return
	}
	err := errors.Unwrap(check(limit.Conf()))
	if joined, ok := err.(interface{ Unwrap() []error }); ok { // only the top-level joined error is split
		for _, e := range joined.Unwrap() {
			l.Member(pointer, AsSentence(e))
		}
	} else if err != nil {
		l.Member(pointer, AsSentence(err))
	}
}

// CheckNetworks adds a fault for each prefix that has host bits set, such as 192.0.2.7/24.
func (l *Faults) CheckNetworks(pointer string, networks []netip.Prefix) {
	for i, p := range networks {
		if p != p.Masked() {
			l.Member(fmt.Sprintf("%s/%d", pointer, i),
				fmt.Sprintf("Write %s: the address has bits beyond its prefix length.", p.Masked()))
		}
	}
}

// RouteNames returns the paths of the current routes, by their names.
type RouteNames func() map[string]string

// CheckRoute adds a fault when there is no route with that name or, if orPath is set, with that path.
func (l *Faults) CheckRoute(current RouteNames, pointer, name string, orPath bool) {
	routes := current()
	if _, ok := routes[name]; !ok && !(orPath && slices.Contains(slices.Collect(maps.Values(routes)), name)) {
		instead := conf.DidYouMean(name, "routes", slices.Sorted(maps.Keys(routes)))
		l.Member(pointer, fmt.Sprintf("There is no route %q; %s.", name, instead))
	}
}

// CheckOptionalRoute checks the member "route" of a body. It may be absent, or be the name or the path of a route.
func (l *Faults) CheckOptionalRoute(current RouteNames, name string) {
	if name != "" {
		l.CheckRoute(current, "#/route", name, true)
	}
}

// ParseEnd returns the expiry time that a body gives either as a duration (lasts, from the member "for") or as a time
// (until). The expiry must be in the future, and no further away than most.
func ParseEnd(lasts string, until *time.Time, most time.Duration) (at time.Time, faults Faults) {
	now, pointer := time.Now(), "#/for"
	switch d, err := conf.ParseDuration(lasts); {
	case until != nil && lasts != "":
		faults.Member("#/until", "Give either for or until, not both.")
	case until != nil:
		at, pointer = *until, "#/until"
	case lasts == "":
		faults.Member(pointer, "An end is required: give for, such as 30m, 12h or 7d, or until.")
	case err != nil:
		faults.Member(pointer, AsSentence(err))
	default:
		at = now.Add(d.Std())
	}
	if faults == nil && (!at.After(now) || at.After(now.Add(most))) {
		at = time.Time{}
		faults.Member(pointer, "The end must be in the future, and within "+conf.Duration(most).String()+".")
	}
	return at.UTC().Truncate(time.Second), faults
}

// Pointer returns a JSON pointer as a URI fragment.
func Pointer(names ...string) string {
	text := "#"
	for _, n := range names {
		text += "/" + escape(n)
	}
	return text
}

var escape = strings.NewReplacer("~", "~0", "/", "~1").Replace

// Unescape returns the name that a part of a JSON pointer stands for.
var Unescape = strings.NewReplacer("~1", "/", "~0", "~").Replace

package admin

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

// decodeAndCheck is [call.decode] for a body whose members need more checks than the schema has.
func decodeAndCheck[T any](c *call, v any, check func(*T) []Fault) error {
	body, err := c.body()
	if err != nil {
		return err
	}
	return addFaultsOfOthers(c.decodeAs(c.pattern, body, v), body, check)
}

// addFaultsOfOthers adds to the schema errors of some members what check finds in the others, so that a caller
// sees all faults at once.
func addFaultsOfOthers[T any](err error, body []byte, check func(*T) []Fault) error {
	refused, ok := errors.AsType[*APIError](err)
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

// wholeNumber reads a parameter that must be a number from least to most. usual stands for an absent one.
func (l *faultList) wholeNumber(v url.Values, name string, usual, least, most int) int {
	n, err := strconv.Atoi(cmp.Or(v.Get(name), strconv.Itoa(usual)))
	if err != nil || n < least || n > most {
		l.parameter(name, fmt.Sprintf("is not a number from %d to %d", least, most))
	}
	return n
}

// words reads a parameter that has some of the known words, with commas between them.
func (l *faultList) words(v url.Values, name string, known []string) (list []string) {
	if text := v.Get(name); text != "" {
		list = strings.Split(text, ",")
	}
	if slices.ContainsFunc(list, func(word string) bool { return !slices.Contains(known, word) }) {
		l.parameter(name, "names other things than "+strings.Join(known, ", "))
	}
	return list
}

// scope reads the parameter scope, which may be absent.
func (l *faultList) scope(v url.Values) string {
	scope := v.Get("scope")
	if scope != "" && scope != "node" && scope != "cluster" {
		l.parameter("scope", "is not cluster or node")
	}
	return scope
}

// faultList collects what is wrong with a request, so that its caller learns all at once.
type faultList []Fault

func (l *faultList) parameter(name, detail string) {
	*l = append(*l, Fault{Parameter: name, Detail: detail})
}

func (l *faultList) member(pointer, detail string) {
	*l = append(*l, Fault{Pointer: pointer, Detail: detail})
}

// err returns the error for the faults, or nil if there are none.
func (l faultList) err() error {
	if len(l) == 0 {
		return nil
	}
	return invalid(l...)
}

// checkLimit adds what is wrong with a limit, which may be nil.
func (s *Server) checkLimit(faults *faultList, pointer string, l *store.Limit) {
	if l == nil {
		return
	}
	err := errors.Unwrap(s.deps.CheckLimit(l.Conf()))
	if joined, ok := err.(interface{ Unwrap() []error }); ok { // the joined error itself is wanted
		for _, e := range joined.Unwrap() {
			faults.member(pointer, asSentence(e))
		}
	} else if err != nil {
		faults.member(pointer, asSentence(err))
	}
}

// checkNetworks adds a fault for each network whose address is not its first one.
func checkNetworks(faults *faultList, pointer string, networks []netip.Prefix) {
	for i, p := range networks {
		if p != p.Masked() {
			faults.member(fmt.Sprintf("%s/%d", pointer, i),
				fmt.Sprintf("Write %s: the address has bits beyond its prefix length.", p.Masked()))
		}
	}
}

// checkRoute adds a fault when there is no route with that name or, if orPath is set, with that path.
func (s *Server) checkRoute(faults *faultList, pointer, name string, orPath bool) {
	routes := s.deps.Gateway.Routes()
	if _, ok := routes[name]; !ok && !(orPath && slices.Contains(slices.Collect(maps.Values(routes)), name)) {
		instead := conf.DidYouMean(name, "routes", slices.Sorted(maps.Keys(routes)))
		faults.member(pointer, fmt.Sprintf("There is no route %q; %s.", name, instead))
	}
}

// checkOptionalRoute checks the member route of a body, which is absent, a name or a path.
func (s *Server) checkOptionalRoute(faults *faultList, name string) {
	if name != "" {
		s.checkRoute(faults, "#/route", name, true)
	}
}

// parseEnd returns the end that a body sets with for or until.
func parseEnd(lasts string, until *time.Time, most time.Duration) (at time.Time, faults faultList) {
	now, pointer := time.Now(), "#/for"
	switch d, err := conf.ParseDuration(lasts); {
	case until != nil && lasts != "":
		faults.member("#/until", "Give either for or until, not both.")
	case until != nil:
		at, pointer = *until, "#/until"
	case lasts == "":
		faults.member(pointer, "An end is required: give for, such as 30m, 12h or 7d, or until.")
	case err != nil:
		faults.member(pointer, asSentence(err))
	default:
		at = now.Add(d.Std())
	}
	if faults == nil && (!at.After(now) || at.After(now.Add(most))) {
		at = time.Time{}
		faults.member(pointer, "It has to end later than now, and within "+conf.Duration(most).String()+".")
	}
	return at.UTC().Truncate(time.Second), faults
}

// pointer returns a JSON pointer as a URI fragment.
func pointer(names ...string) string {
	text := "#"
	for _, n := range names {
		text += "/" + escape(n)
	}
	return text
}

var escape = strings.NewReplacer("~", "~0", "/", "~1").Replace

// Unescape returns the name that a part of a JSON pointer stands for.
var Unescape = strings.NewReplacer("~1", "/", "~0", "~").Replace

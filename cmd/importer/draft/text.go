package draft

import (
	"fmt"
	"net"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"sluice/conf"
)

// Text returns the draft as a configuration file that check accepts. path is where the file will be, from which the
// names of other files count.
func (d *Draft) Text(path string, check func(*conf.Document) conf.Problems) ([]byte, error) {
	if port := d.FreePort(9090); port != "9090" { // the admin listener's default
		d.Settings.Admin.Address = "127.0.0.1:" + port
	}
	d.settings = nil
	for member := range slices.Chunk(conf.Part(d.Settings).Content, 2) {
		d.settings = append(d.settings, &Element[[]*yaml.Node]{Name: member[0].Value, Value: member})
	}
	for {
		d.keepLocal()
		loaded := conf.LoadDraft(path, d.render(), os.LookupEnv)
		problems := loaded.Problems
		if doc := loaded.Document; doc != nil {
			doc.WAF.Mode = "off" // a draft has no rules of its own, and the others take long to compile
			problems = check(doc)
		}
		problems = slices.DeleteFunc(problems, func(p conf.Problem) bool {
			return d.NotHere != "" && strings.Contains(p.Message, d.NotHere)
		})
		if problems.Err() == nil {
			problems = d.optOut(path, loaded)
		}
		if problems.Err() == nil {
			return d.render(), nil
		}
		if !d.turnOff(problems) {
			return nil, fmt.Errorf("the configuration that was made has an error: %w", problems.Err())
		}
	}
}

// optOut makes each route say which settings of other routes it does without, as it did in the source. It returns the
// errors that no opt-out ends.
func (d *Draft) optOut(path string, loaded conf.Draft) conf.Problems {
	for d.addOptOuts(loaded.OptOuts) && len(loaded.Openings) > 0 {
		loaded = conf.LoadDraft(path, d.render(), os.LookupEnv) // one error about a route may hide the next
	}
	return append(loaded.Problems, loaded.Openings...)
}

// addOptOuts reports whether it has added any. A route whose protection was not carried over gets only those without
// which the file does not load. It keeps its warnings, because nobody has decided about that protection.
func (d *Draft) addOptOuts(all []conf.MissingOptOuts) (added bool) {
	for _, missing := range all {
		e := at(d.Routes, missing.Position.Line)
		if e == nil {
			continue
		}
		settings := missing.All
		if slices.ContainsFunc(e.Remarks, func(r Remark) bool { return r.Protects }) {
			settings = missing.Needed
		}
		e.optOuts = append(e.optOuts, settings...)
		e.Value.Opens = slices.Compact(slices.Sorted(slices.Values(slices.Concat(e.Value.Opens, missing.Opens))))
		added = added || len(settings)+len(missing.Opens) > 0
	}
	return added
}

// turnOff comments out the elements that have errors. It reports whether it has found such an element.
func (d *Draft) turnOff(problems conf.Problems) (found bool) {
	for _, p := range problems {
		if p.Severity != conf.SeverityError {
			continue
		}
		line := p.Position.Line
		why := "left out: " + p.Message + p.Advice()
		if turnOff(d.Listeners, line, why) ||
			turnOff(d.Services, line, why) ||
			d.turnOffRoute(line, why) ||
			turnOff(d.settings, line, why) {
			found = true
		}
	}
	return found
}

// at returns the element to which a line of the text belongs, or nil. It skips elements that are turned off, and those
// with an error that is already handled.
func at[T any](elements []*Element[T], line int) *Element[T] {
	for _, e := range elements {
		if !e.Off && !e.errorHandled && e.line <= line && line < e.end {
			return e
		}
	}
	return nil
}

func turnOff[T any](elements []*Element[T], line int, why string) bool {
	e := at(elements, line)
	if e == nil {
		return false
	}
	e.Off = true
	e.Note(e.From, why)
	return true
}

// turnOffRoute handles an error in a line of a route, and reports whether the line belongs to one. The first error
// makes the route incomplete, so a stand-in with the same conditions returns 503. If the stand-in has an error too, the
// conditions themselves are wrong, and the route is turned off.
func (d *Draft) turnOffRoute(line int, why string) bool {
	e := at(d.Routes, line)
	switch {
	case e == nil:
		return false
	case e.Incomplete:
		e.Off = true
		d.closeAround(e)
	}
	e.Incomplete = true
	e.errorHandled = true
	e.Remark(Remark{Source: e.From, Why: why, Protects: Guarded(e)})
	return true
}

// standIn returns a line that keeps the requests of an incomplete route from the other routes, or "" if none would get
// them.
func (d *Draft) standIn(e *Route) string {
	overlaps := slices.ContainsFunc(d.Routes, func(other *Route) bool {
		_, meets := MeetPaths(e.Value.Path, other.Value.Path)
		return meets && other.inForce()
	})
	if !overlaps {
		return ""
	}
	unavailable := Route{Value: respondTo(&e.Value, 503)}
	return strings.TrimSuffix(unavailable.text(), "\n") + " # until the route above is complete\n"
}

// FreePort returns the first port from the wanted one that neither a listener nor an upstream on this machine has.
func (d *Draft) FreePort(wanted int) string {
	used := map[string]bool{}
	for _, l := range d.Listeners {
		if _, port, err := net.SplitHostPort(l.Value.Address); err == nil {
			used[port] = true
		}
	}
	for _, s := range d.Services {
		for _, up := range s.Value.Upstreams {
			if u, err := url.Parse(up.URL); err == nil && isLocal(u.Hostname()) {
				used[u.Port()] = true
			}
		}
	}
	for used[strconv.Itoa(wanted)] {
		wanted++
	}
	return strconv.Itoa(wanted)
}

func isLocal(host string) bool {
	ip := net.ParseIP(host)
	return ip.IsLoopback() || ip.IsUnspecified() || strings.HasSuffix("."+strings.ToLower(host), ".localhost")
}

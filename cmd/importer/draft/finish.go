package draft

import (
	"slices"
	"strconv"
	"strings"

	"sluice/conf"
)

// Finish says once what several routes say, and removes the services that no route uses and no remark is about.
func (d *Draft) Finish() {
	d.keepClosed()
	d.shareHTTPS()
	d.joinHosts()
	d.shareLimits()
	d.shareSettings()
	d.withoutQuotas()
	d.dropAuthorizers()
	used := map[string]bool{}
	for _, a := range d.Settings.Authorizers {
		used[a.Service] = true
	}
	for _, e := range d.Routes {
		for _, name := range e.Value.Receivers() {
			used[name] = true
		}
	}
	d.Services = slices.DeleteFunc(d.Services, func(s *Element[conf.Service]) bool {
		return !used[s.Name] && len(s.Remarks) == 0
	})
	if d.prefix != "" {
		d.Remark(Remark{Why: "routes match whole segments: " + d.prefix + "/* does not match " +
			"longer names such as " + d.prefix + "-docs, which the source did; add a route for each such path that " +
			"clients use"})
	}
	d.joinOmitted()
}

// joinOmitted lists the [Omitted] settings by file, each name once with its lines: user (1), gzip_vary (4, 12).
func (d *Draft) joinOmitted() {
	omitted := slices.DeleteFunc(slices.Clone(d.Remarks), func(r Remark) bool { return r.Why != Omitted })
	d.Remarks = slices.DeleteFunc(d.Remarks, func(r Remark) bool { return r.Why == Omitted })
	for _, inFile := range Groups(omitted, func(r Remark) string { return r.File }) {
		var parts []string
		for _, same := range Groups(inFile, func(r Remark) string { return shorten(r.Text) }) {
			var lines []string
			for _, r := range same {
				Add(&lines, strconv.Itoa(r.Line))
			}
			parts = append(parts, shorten(same[0].Text)+" ("+strings.Join(lines, ", ")+")")
		}
		d.Note(Source{File: inFile[0].File}, "sluice's defaults apply in place of: "+strings.Join(parts, ", "))
	}
}

// joinHosts makes one route of those that come from the same part of the source and differ in their host alone.
func (d *Draft) joinHosts() {
	type key struct {
		from            Source
		text            string
		off, incomplete bool
	}
	first := map[key]*Route{}
	d.Routes = slices.DeleteFunc(d.Routes, func(e *Route) bool {
		if len(e.Value.Hosts) == 0 || e.From.Line == 0 {
			return false
		}
		rest := e.Value
		rest.Hosts = nil
		k := key{e.From, oneLine(conf.Part(rest)), e.Off, e.Incomplete}
		other := first[k]
		if other == nil {
			first[k] = e
			return false
		}
		Add(&other.Value.Hosts, e.Value.Hosts.First())
		other.Remark(e.Remarks...)
		return true
	})
}

// shareSettings says once at the top what all routes with a service say: how responses are compressed, and
// CORS.
func (d *Draft) shareSettings() {
	d.Settings.Compress = share(d.Routes, func(r *conf.Route) **conf.Compress { return &r.Compress })
	d.Settings.CORS = share(d.Routes, func(r *conf.Route) **conf.CORS { return &r.CORS })
}

// share removes a section from the routes and returns it, if all with a service have the same.
func share[T any](routes []*Route, section func(*conf.Route) **T) *T {
	var common *T
	for _, e := range routes {
		if e.Off || e.Value.Service == "" {
			continue
		}
		own := *section(&e.Value)
		if own == nil || (common != nil && !Same(own, common)) {
			return nil
		}
		common = own
	}
	if common == nil {
		return nil
	}
	for _, e := range routes {
		*section(&e.Value) = nil
	}
	return common
}

// Package nginx makes a draft from the configuration of nginx.
package nginx

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"

	crossplane "github.com/nginxinc/nginx-go-crossplane"

	"sluice/cmd/importer/draft"
	"sluice/conf"
)

// migration has the state of one import.
type migration struct {
	draft     *draft.Draft
	upstreams map[string]*crossplane.Directive
	variables map[string]*crossplane.Directive // map, geo and split_clients, by the variable that they set
	zones     map[string]*crossplane.Directive // limit_req_zone and limit_conn_zone, by name
	done      map[origin]bool                  // directives that are carried over, or in a remark
	servers   []*server
	hidden    crossplane.Directives // blocks whose settings are only listed, unless a request has used them
	keys      *crossplane.Directive // the map with API keys
	shown     map[draft.Source]bool // locations that have a route

	active        map[*crossplane.Directive]int // jumps that the present request has made, to detect loops
	depth         int                           // of maps that are being resolved
	divisions     int                           // of the requests of the present server
	dependsOnHost bool                          // the routes of the present server depend on the host
}

// origin tells directives apart. One that is included in several places counts once.
type origin struct {
	file string
	line int
	text string
}

func originOf(d *crossplane.Directive) origin { return origin{d.File, d.Line, d.String()} }

// Read returns a draft for the servers in the file and in those that it includes. sluice serves its routes on every
// listener, so the draft has the servers that can be reached together: those that listen on the given port, or without
// one on 80 or 443, or else the first.
func Read(file, port string) (*draft.Draft, error) {
	directives, failed, err := parse(file)
	if err != nil {
		return nil, err
	}
	d, err := Convert(directives, file, port)
	if err != nil {
		return nil, err
	}
	d.Remarks = append(failed, d.Remarks...)
	d.Finish()
	return d, nil
}

// Convert is [Read] for directives that another program would write, and leaves [draft.Draft.Finish] to its caller.
// path is the file or the folder that they are from. Remarks call a directive by its comment, if it has one.
func Convert(directives crossplane.Directives, path, port string) (*draft.Draft, error) {
	m := &migration{
		draft:     &draft.Draft{Folder: draft.FolderOf(path)},
		upstreams: map[string]*crossplane.Directive{},
		variables: map[string]*crossplane.Directive{},
		zones:     map[string]*crossplane.Directive{},
		done:      map[origin]bool{},
		shown:     map[draft.Source]bool{},
		active:    map[*crossplane.Directive]int{},
	}
	m.collect(&scope{block: directives})
	if len(m.servers) == 0 {
		return nil, errors.New("there is no server in " + path)
	}
	kept, err := m.together(port)
	if err != nil {
		return nil, err
	}
	m.listeners(kept, mention(directives, "$http_x_forwarded_proto"))
	m.routes(kept, directives)
	for _, d := range m.hidden {
		m.omit(flat(d.Block)...)
	}
	m.leftovers(directives)
	return m.draft, nil
}

// collect finds the upstreams, zones and servers in a file. A file may be a part of a configuration, made to be
// included.
func (m *migration) collect(s *scope) {
	var loose crossplane.Directives // locations without a server
	// Each setting of each route is looked up in this scope, so it is without what there may be thousands of.
	settings := slices.DeleteFunc(slices.Clone(s.block), func(d *crossplane.Directive) bool {
		return slices.Contains([]string{"server", "upstream", "limit_req_zone", "limit_conn_zone"}, d.Directive)
	})
	around := &scope{around: s.around, block: settings, kind: s.kind}
	for _, d := range s.block {
		switch d.Directive {
		case "http":
			m.use(d)
			m.collect(around.inner(d))
		case "upstream":
			if len(d.Args) == 1 {
				m.upstreams[d.Args[0]] = d
			}
		case "map", "geo", "split_clients":
			if len(d.Args) > 0 {
				m.variables[strings.TrimPrefix(lastArg(d), "$")] = d
			}
		case "limit_req_zone", "limit_conn_zone":
			if name := option(d.Args, "zone"); name != "" {
				name, _, _ = strings.Cut(name, ":")
				m.zones[name] = d
			}
		case "server":
			m.servers = append(m.servers, newServer(m, d, around.inner(d)))
		case "location":
			loose = append(loose, d)
		case "stream", "mail":
			m.lose(m.draft, d, "sluice forwards HTTP only")
		}
	}
	if len(loose) > 0 {
		d := &crossplane.Directive{Directive: "server", File: loose[0].File, Line: loose[0].Line, Block: s.block}
		m.servers = append(m.servers, newServer(m, d, &scope{around: s.around, block: s.block, kind: "server"}))
	}
}

// use marks directives as carried over.
func (m *migration) use(directives ...*crossplane.Directive) {
	for _, d := range directives {
		if d != nil {
			m.done[originOf(d)] = true
		}
	}
}

// useAll marks a directive and everything in it.
func (m *migration) useAll(d *crossplane.Directive) {
	m.use(append(flat(d.Block), d)...)
}

// remarker is a route, or the draft for what belongs to none.
type remarker interface{ Remark(...draft.Remark) }

// lose says that d is not carried over.
func (m *migration) lose(to remarker, d *crossplane.Directive, why string) {
	m.useAll(d)
	to.Remark(draft.Remark{Source: source(d), Why: why, Protects: limits(d)})
}

// omit lists the directives that are neither carried over nor in a remark yet.
func (m *migration) omit(directives ...*crossplane.Directive) {
	for _, d := range directives {
		if !m.done[originOf(d)] {
			m.useAll(d)
			m.draft.Note(draft.Source{File: d.File, Line: d.Line, Text: d.Directive}, draft.Omitted)
		}
	}
}

// omitOptions lists the options of a directive, other than those that are carried over.
func (m *migration) omitOptions(d *crossplane.Directive, options []string, carried ...string) {
	for _, text := range options {
		if name, _, _ := strings.Cut(text, "="); !slices.Contains(carried, name) {
			m.omit(&crossplane.Directive{File: d.File, Line: d.Line, Directive: d.Directive + " " + name})
		}
	}
}

// carry marks d as carried over, unless why says what is lost.
func (m *migration) carry(e *draft.Route, d *crossplane.Directive, why string) {
	m.use(d)
	if why != "" {
		m.lose(e, d, why)
	}
}

func source(d *crossplane.Directive) draft.Source {
	text := d.String()
	switch {
	case d.Comment != nil:
		text = *d.Comment
	case strings.HasSuffix(d.Directive, "_block"), d.Directive == "secure_link_secret":
		text = d.Directive // code may have secrets
	case len(d.Args) > 1 && draft.Secret(d.Args[0]):
		text = d.Directive + " " + d.Args[0] + " …"
	}
	return draft.Source{File: d.File, Line: d.Line, Text: text}
}

// left says which directives of a block are not carried over. Those in other blocks, and those that
// are not needed, are left for later.
func (m *migration) left(to remarker, block crossplane.Directives, unneeded func(name string) bool) {
	for _, d := range block {
		if d.Directive != "location" && !m.done[originOf(d)] && !unneeded(d.Directive) && !guard(d) {
			m.lose(to, d, cmp.Or(reasons[d.Directive], "sluice has nothing like it"))
		}
	}
}

// leftovers lists every directive that is neither carried over nor in a remark.
func (m *migration) leftovers(block crossplane.Directives) {
	for _, d := range block {
		switch {
		case m.done[originOf(d)]:
			m.leftovers(d.Block)
		case d.Directive == "include":
			m.draft.Warn(source(d), missing)
		case d.Directive == "location":
			m.lose(m.draft, d, "no request comes here")
		case guard(d), d.Directive == "allow", d.Directive == "deny", limits(d), unused(d.Directive):
			m.omit(d) // no route with a service needs it
		default:
			m.left(m.draft, crossplane.Directives{d}, unused)
		}
	}
}

// file returns the name of a file for the new configuration, which may be in another folder than that of nginx.
func (m *migration) file(name string) string {
	if name == "" || filepath.IsAbs(name) {
		return name
	}
	path, _ := filepath.Abs(filepath.Join(m.draft.Folder, name)) // or "", which names no file
	if _, err := os.Stat(path); err != nil {
		return name // check says that it is missing
	}
	return path
}

// replaceVariable replaces $name and ${name}.
func replaceVariable(text, name, value string) string {
	return variable.ReplaceAllStringFunc(text, func(v string) string {
		if nameOf(v) == name {
			return value
		}
		return v
	})
}

// option returns the value of name=value in args.
func option(args []string, name string) string {
	for _, a := range args {
		if value, ok := strings.CutPrefix(a, name+"="); ok {
			return value
		}
	}
	return ""
}

// size reads a size such as 8k, 1m or 1g.
func size(text string) (conf.Size, bool) {
	number := strings.TrimRight(text, "kKmMgG")
	unit := strings.ToUpper(text[len(number):])
	if unit != "" {
		unit += "i"
	}
	s, err := conf.ParseSize(number + unit + "B")
	return s, err == nil
}

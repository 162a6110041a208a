// Package kong makes a draft from a declarative configuration of Kong: versions 1.1 to 3.0 of the format, as decK and
// Kong without a database read it.
package kong

import (
	"cmp"
	"errors"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"sluice/cmd/importer/draft"
	"sluice/conf"
)

// migration has the state of one import.
type migration struct {
	draft     *draft.Draft
	root      draft.Value
	regexes   bool // a path is an expression when it looks like one, as before version 3.0
	upstreams map[string]draft.Value
	routes    []candidate
	source    draft.Source          // of the plugin that is carried over
	used      map[draft.Source]bool // plugins that a route has, and upstreams that a service has
}

// candidate is a route with what decides when several match a request.
type candidate struct {
	*draft.Route
	priority priority
}

// Read returns a draft for the services and routes in the file.
func Read(file string) (*draft.Draft, error) {
	text, err := draft.ReadText(file)
	if err != nil {
		return nil, err
	}
	root, err := draft.Parse(file, text)
	if err != nil {
		return nil, err
	}
	variables, err := draft.NewVariables(file, reference)
	if err != nil {
		return nil, err
	}
	for _, part := range []string{"services", "routes", "upstreams", "targets", "plugins", "_plugin_configs"} {
		variables.ExpandAll(root.Get(part)) // credentials need no values
	}
	if !root.Get("_format_version").Exists() && !root.Get("services").Exists() && !root.Get("routes").Exists() {
		return nil, errors.New(file + " is not a declarative configuration of Kong: it has neither _format_version " +
			"nor services")
	}
	version, _ := strconv.ParseFloat(root.Get("_format_version").Text(), 64) // 0 without one
	m := &migration{
		draft:     &draft.Draft{Folder: filepath.Dir(file), Remarks: variables.Remarks()},
		root:      root,
		regexes:   version < 3,
		upstreams: map[string]draft.Value{},
		used:      map[draft.Source]bool{},
	}
	for _, u := range root.Get("upstreams").List() {
		m.upstreams[u.Get("name").Text()] = u
	}
	services := root.Get("services").List()
	for _, s := range services {
		m.service(s, m.partsOf(s, "service", "routes"))
	}
	for _, r := range root.Get("routes").List() {
		hasService := slices.ContainsFunc(services, func(s draft.Value) bool { return refers(r.Get("service"), s) })
		if !hasService {
			m.route(r, draft.Value{}, "")
		}
	}
	m.draft.Listeners = []*draft.Element[conf.Listener]{
		{
			Heading: "Kong's default; write your proxy_listen if that is private, and for its port 8443, add a listener with tls",
			Value:   conf.Listener{Address: ":" + m.draft.FreePort(8000)},
		},
	}
	m.arrange()
	m.leftovers()
	m.draft.Finish()
	return m.draft, nil
}

// arrange gives the draft the routes, so that each request goes where Kong's priorities send it.
func (m *migration) arrange() {
	slices.SortStableFunc(m.routes, func(a, b candidate) int { return b.priority.compare(a.priority) })
	ordered := make([]*draft.Route, len(m.routes))
	for i, r := range m.routes {
		ordered[i] = r.Route
	}
	ordered = m.draft.Guard(ordered)
	for _, e := range ordered { // only now, because Guard asks which service a refusal protects
		if e.Value.Respond != nil || e.Value.Redirect != nil {
			draft.DropService(e)
		}
	}
	routes, remarks := draft.Arrange(ordered)
	m.draft.Routes = routes
	m.draft.Remark(remarks...)
}

// leftovers adds remarks about everything that no route has carried over.
func (m *migration) leftovers() {
	root := m.root
	m.lostPlugins()
	for _, c := range append(root.Get("consumers").List(), root.Get("consumer_groups").List()...) {
		m.consumer(c)
	}
	for _, u := range root.Get("upstreams").List() {
		if !m.used[u.Source()] {
			m.draft.Remark(u.Get("name").Lost(reasons["upstreams"])...)
			u.Done()
		}
	}
	root.Get("acls").Done() // sluice key import reads them
	credentialSources := len(m.draft.Settings.Auth.Issuers)
	if m.draft.Settings.Auth.APIKeys != nil {
		credentialSources++
	}
	if credentialSources > 1 {
		const why = "routes of sluice admit API keys and the tokens of all issuers alike; tell them apart by require"
		m.draft.Remark(draft.Remark{Why: why, Protects: true})
	}
	m.draft.Remark(root.Unread(reasons)...)
}

// consumer says what is lost with a consumer: its credentials, and plugins that hold for it alone.
func (m *migration) consumer(c draft.Value) {
	from := cmp.Or(c.Get("username", "custom_id", "name"), c).Source()
	for _, member := range c.Members() {
		switch name := member.Key(); {
		case len(member.List()) == 0:
		case name == "keyauth_credentials":
			m.draft.Warn(from, keys)
		case strings.HasSuffix(name, "credentials"), strings.HasSuffix(name, "secrets"), name == "plugins":
			m.draft.Warn(from, "its "+name+" are not carried over; "+newKeys)
		}
	}
	for _, p := range c.Get("plugins").List() {
		m.draft.Note(source(p), reasons["plugins"])
	}
	c.Done()
}

// keys says what becomes of API keys, which sluice keeps in its database.
const keys = "its keys work after you have started sluice and run, with this file: sluice key import FILE"

// newKeys says what becomes of the credentials of callers.
const newKeys = "make a key for each caller: sluice key create --tenant NAME --name NAME; tenants have limits of " +
	"their own"

// reference matches a variable of decK, ${{ env "DECK_HOST" }}, and those that people have replaced before Kong reads
// the file: $HOST and ${HOST}.
var reference = regexp.MustCompile(`\$\{\{\s*env\s+["'](?<name>\w+)["']\s*\}\}|\$(?<name2>[A-Z][A-Z0-9_]+)\b|` +
	`\$\{(?<name3>[A-Z][A-Z0-9_]+)\}`)

// partsOf returns the routes, plugins or the like of an object: those in it, and those at the top of the file whose
// member kind refers to it.
func (m *migration) partsOf(object draft.Value, kind, list string) []draft.Value {
	foreign := func(v draft.Value) bool { return !refers(v.Get(kind), object) }
	return append(object.Get(list).List(), slices.DeleteFunc(m.root.Get(list).List(), foreign)...)
}

// refers reports whether of, which is a name, an id or a mapping with one of them, means the object.
func refers(of, object draft.Value) bool {
	name, id := object.Get("name").Text(), object.Get("id").Text()
	return slices.ContainsFunc([]string{of.Text(), of.Get("name").Text(), of.Get("id").Text()},
		func(text string) bool { return text != "" && (text == name || text == id) })
}

// reasons says why members are not carried over; "" for those that have no effect on requests.
var reasons = map[string]string{
	"_format_version": "", "_info": "", "_transform": "", "_comment": "", "_konnect": "", "_workspace": "",
	"_plugin_configs": "", "_ignore": "", "id": "", "name": "", "tags": "", "created_at": "", "updated_at": "",
	"enabled": "", "instance_name": "", "ws_id": "",

	"keyauth_credentials":   keys,
	"basicauth_credentials": newKeys,
	"hmacauth_credentials":  newKeys,
	"jwt_secrets":           "name the issuer of the tokens in auth.issuers",
	"oauth2_credentials":    "name the issuer of the tokens in auth.issuers",

	"certificates":       "write the certificate and its key into files, and name them in listeners[].tls",
	"snis":               "a listener chooses the certificate by its names",
	"ca_certificates":    "write them into a file, and name it in services.NAME.tls.ca",
	"client_certificate": "write the certificate and its key into files, and name them in services.NAME.tls",
	"vaults":             "use variables: ${NAME}",
	"upstreams":          "no service uses it",
	"plugins":            "sluice has no settings for single callers here; see sluice tenant",
	"sources":            "see ip",
	"destinations":       "sluice forwards HTTP only",

	"expression": "write host, path, methods and headers of the route",
	"priority":   "write the routes so that the most specific one applies",
}

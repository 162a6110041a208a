package kong

import (
	"cmp"
	"encoding/json"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"sluice/conf"
	"sluice/importer/draft"
	"sluice/internal/must"
)

// fromRequest matches a value from the request in a template: $(headers.x-user), $(query_params["id"]).
var fromRequest = regexp.MustCompile(`\$\((headers|query_params|uri_captures)(?:\.([\w-]+)|\[["']?([\w-]+)["']?\])\)`)

// template replaces the values of Kong's templates by placeholders. ok is false when there are others.
func template(text string) (_ string, ok bool) {
	text = draft.Plain(text)
	text = fromRequest.ReplaceAllStringFunc(text, func(r string) string {
		parts := fromRequest.FindStringSubmatch(r)
		name := parts[2] + parts[3]
		switch parts[1] {
		case "headers":
			return "{header." + strings.ReplaceAll(name, "_", "-") + "}"
		case "query_params":
			return "{query." + name + "}"
		}
		return "{path." + name + "}"
	})
	return text, !strings.Contains(text, "$(")
}

// changes returns what a transformer says about headers, parameters or members of a body. Kong's order is that of
// sluice: remove, rename, replace, add, append.
func changes(m *migration, config draft.Value, e *draft.Route, kind string) *conf.FieldChanges {
	c := new(conf.FieldChanges)
	c.Remove = config.Get("remove").Get(kind).Texts()
	for _, action := range []struct {
		name string
		to   *map[string]string
	}{{"rename", &c.Rename}, {"replace", &c.Set}, {"add", &c.Add}, {"append", &c.Append}} {
		list := config.Get(action.name).Get(kind)
		for _, line := range list.Texts() {
			name, value, _ := strings.Cut(line, ":")
			name, value = strings.TrimSpace(name), strings.TrimSpace(value)
			text, ok := template(value)
			if action.name == "rename" {
				text, ok = value, true
			}
			if !ok || kind == "headers" && draft.Forgeable(name, text) {
				e.Note(list.Source(),
					"sluice has no such value; "+name+" is removed, so that no client can forge it")
				c.Remove = append(c.Remove, name)
				continue
			}
			if kind == "headers" && (draft.Identity(name) || action.name == "rename" && draft.Identity(text)) {
				e.Note(list.Source(), name+": "+draft.FromCredential)
				continue
			}
			if kind == "headers" && draft.Framing(name) || name == "" {
				continue
			}
			to := action.to
			if kind == "headers" && action.name != "rename" &&
				(draft.SentByGateway(name) || strings.HasPrefix(strings.ToLower(name), "x-forwarded-")) {
				to = &c.Set // in place of what sluice sends
			}
			draft.Put(to, name, text)
		}
	}
	c.Remove = slices.DeleteFunc(c.Remove, func(name string) bool {
		return name == "" || kind == "headers" && draft.Framing(name)
	})
	slices.Sort(c.Remove)
	if c.Remove = slices.Compact(c.Remove); draft.Same(*c, conf.FieldChanges{}) {
		return nil
	}
	return c
}

// body returns what a transformer says about the members of a JSON body.
func body(m *migration, config draft.Value, e *draft.Route, kind string) *conf.BodyChanges {
	c := changes(m, config, e, kind)
	if c == nil {
		return nil
	}
	out := &conf.BodyChanges{Remove: c.Remove, Rename: c.Rename}
	for _, set := range []map[string]string{c.Add, c.Append, c.Set} {
		for name, text := range set {
			value := must.JSON(text)
			if _, number := strconv.ParseFloat(text, 64); number == nil && json.Valid([]byte(text)) &&
				slices.Contains(config.Get("add").Get("json_types").Texts(), "number") {
				value = []byte(text)
			}
			draft.Put(&out.Set, name, conf.JSONValue(value))
		}
	}
	if len(c.Add)+len(c.Append) > 0 {
		e.Note(m.source, "members of the body are set, also where they are there already")
	}
	return out
}

func requestTransformer(m *migration, config draft.Value, e *draft.Route) {
	r := &conf.RequestChanges{
		Method: strings.ToUpper(config.Get("http_method").Text()), Headers: changes(m, config, e, "headers"),
		Query: changes(m, config, e, "querystring"),
		Body:  body(m, config, e, "body"),
	}
	if uri := config.Get("replace").Get("uri"); uri.Text() != "" {
		to, ok := template(uri.Text())
		if ok {
			r.Path = &conf.Rewrite{To: to}
			m.withoutPath(e) // Kong replaces that of the service, too
		} else {
			e.Incomplete = true
			e.Remark(uri.Lost("see request.path")...)
		}
	}
	if r.Headers != nil {
		for _, set := range []map[string]string{r.Headers.Set, r.Headers.Add} {
			for name, value := range set {
				if strings.EqualFold(name, "Host") {
					r.Host = value
					delete(set, name)
				}
			}
		}
	}
	if len(config.Get("replace").Get("headers").Texts()) > 0 {
		e.Note(m.source, "replaced headers are set, also when the client does not send them")
	}
	if before := e.Value.Request; before != nil && before.Headers != nil { // of correlation-id
		for name, value := range before.Headers.Set {
			draft.Put(&draft.Ensure(&r.Headers).Set, name, value)
		}
	}
	if !draft.Same(*r, conf.RequestChanges{}) {
		e.Value.Request = r
	}
}

func responseTransformer(m *migration, config draft.Value, e *draft.Route) {
	r := &conf.ResponseChanges{Headers: changes(m, config, e, "headers"), Body: body(m, config, e, "json")}
	if r.Headers != nil {
		for _, set := range []map[string]string{r.Headers.Set, r.Headers.Add, r.Headers.Append} {
			for _, name := range slices.Sorted(maps.Keys(set)) {
				if strings.HasPrefix(strings.ToLower(name), "access-control-") {
					delete(set, name)
					e.Note(m.source, "see cors for "+name)
				}
			}
		}
	}
	if !draft.Same(*r, conf.ResponseChanges{}) {
		e.Value.Response = r
	}
}

// termination carries over an answer that needs no service.
func termination(m *migration, config draft.Value, e *draft.Route) {
	if trigger := config.Get("trigger"); trigger.Text() != "" {
		e.Warn(trigger.Source(), "write a route with this header that responds")
		return
	}
	a := &conf.Respond{Text: config.Get("body").Text(), Type: config.Get("content_type").Text()}
	a.Status = cmp.Or(int(config.Get("status_code").Int()), 503) // Kong's default
	if message := config.Get("message").Text(); a.Text == "" && message != "" {
		a.Text, a.Type = string(must.JSON(map[string]string{"message": message})), "application/json"
	}
	if a.Text == "" {
		a.Type = ""
	}
	e.Value.Respond = a
}

func redirect(_ *migration, config draft.Value, e *draft.Route) {
	e.Value.Redirect = &conf.Redirect{To: draft.Plain(config.Get("location").Text()),
		Status: cmp.Or(config.Get("status_code").Text(), "301")}
	if config.Get("keep_incoming_path").Bool(false) {
		e.Value.Redirect.To = strings.TrimRight(e.Value.Redirect.To, "/") + "{path}"
	}
}

// withoutPath sends the requests of a route to the same service without the path in its URL.
func (m *migration) withoutPath(e *draft.Route) {
	s, ok := m.draft.ServiceOf(e)
	if !ok {
		return
	}
	for i, up := range s.Upstreams {
		if u, err := url.Parse(up.URL); err == nil {
			u.Path = ""
			s.Upstreams[i].URL = u.String()
		}
	}
	e.Value.Service = m.draft.Service(e.Value.Service, s)
}

// canary sends a part of the callers to another host.
func canary(m *migration, config draft.Value, e *draft.Route) {
	share := config.Get("percentage").Int()
	next, ok := m.draft.ServiceOf(e)
	host, port := config.Get("upstream_host").Text(), config.Get("upstream_port").Text()
	if share <= 0 || !ok || host == "" && port == "" {
		e.Note(m.source, "see split")
		return
	}
	scheme, rest, _ := strings.Cut(next.Upstreams[0].URL, "://")
	before, path, _ := strings.Cut(rest, "/")
	name, standard, _ := strings.Cut(before, ":")
	if path != "" {
		path = "/" + path
	}
	remarks := m.targets(scheme, cmp.Or(host, name), cmp.Or(port, standard),
		cmp.Or(config.Get("upstream_uri").Text(), path), &next)
	if next.Host != "" {
		next.Host = cmp.Or(host, name)
	}
	e.Value.Split = append(e.Value.Split, conf.Split{Service: m.draft.Service(e.Value.Service+"-canary", next,
		remarks...), Weight: conf.Percent(float64(min(share, 100)) / 100)})
}

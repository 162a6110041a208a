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

	"sluice/cmd/importer/draft"
	"sluice/conf"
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
	c := &conf.FieldChanges{Remove: config.Get("remove").Get(kind).Texts()}
	if len(config.Get("replace").Get(kind).Texts()) > 0 {
		e.Note(m.source, "the values of replace."+kind+" are also set where there is none to replace")
	}
	isHeader := kind == "headers"
	actions := []struct {
		name string
		to   *map[string]string
	}{{"rename", &c.Rename}, {"replace", &c.Set}, {"add", &c.Add}, {"append", &c.Append}}
	for _, action := range actions {
		renames := action.name == "rename"
		list := config.Get(action.name).Get(kind)
		for _, line := range list.Texts() {
			name, value, _ := strings.Cut(line, ":")
			name, value = strings.TrimSpace(name), strings.TrimSpace(value)
			ok := true
			if !renames {
				value, ok = template(value)
			}
			namesCaller := draft.Identity(name) || (renames && draft.Identity(value))
			switch {
			case !ok, isHeader && draft.Forgeable(name, value):
				e.Note(list.Source(), "sluice has no such value; "+name+" is removed, so that no client can forge it")
				c.Remove = append(c.Remove, name)
			case isHeader && namesCaller:
				e.Note(list.Source(), name+": "+draft.FromCredential)
			case name == "", isHeader && draft.Framing(name):
			case isHeader && !renames && isForwardingHeader(name):
				draft.Put(&c.Set, name, value) // in place of what sluice sends
			default:
				draft.Put(action.to, name, value)
			}
		}
	}
	c.Remove = slices.DeleteFunc(c.Remove, func(name string) bool {
		return name == "" || (isHeader && draft.Framing(name))
	})
	slices.Sort(c.Remove)
	c.Remove = slices.Compact(c.Remove)
	if draft.Same(*c, conf.FieldChanges{}) {
		return nil
	}
	return c
}

func isForwardingHeader(name string) bool {
	return draft.SentByGateway(name) || strings.HasPrefix(strings.ToLower(name), "x-forwarded-")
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
			if isJSONNumber(text) && slices.Contains(config.Get("add").Get("json_types").Texts(), "number") {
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

func isJSONNumber(text string) bool {
	_, err := strconv.ParseFloat(text, 64)
	return err == nil && json.Valid([]byte(text))
}

func requestTransformer(m *migration, config draft.Value, e *draft.Route) {
	r := &conf.RequestChanges{
		Method:  strings.ToUpper(config.Get("http_method").Text()),
		Headers: changes(m, config, e, "headers"),
		Query:   changes(m, config, e, "querystring"),
		Body:    body(m, config, e, "body"),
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
		if e.Value.Response != nil {
			e.Note(m.source, "this replaces the changes that an earlier plugin makes to responses")
		}
		e.Value.Response = r
	}
}

// termination carries over a response that needs no service.
func termination(m *migration, config draft.Value, e *draft.Route) {
	if trigger := config.Get("trigger"); trigger.Text() != "" {
		e.Warn(trigger.Source(), "write a route with this header that responds")
		return
	}
	response := &conf.Respond{
		Status: cmp.Or(int(config.Get("status_code").Int()), 503), // Kong's default
		Text:   config.Get("body").Text(),
		Type:   config.Get("content_type").Text(),
	}
	if message := config.Get("message").Text(); response.Text == "" && message != "" {
		response.Text = string(must.JSON(map[string]string{"message": message}))
		response.Type = "application/json"
	}
	if response.Text == "" {
		response.Type = ""
		e.Note(m.source, "the response lacks Kong's default message for its status; see respond.text")
	}
	e.Value.Respond = response
}

func redirect(_ *migration, config draft.Value, e *draft.Route) {
	to := draft.Plain(config.Get("location").Text())
	if config.Get("keep_incoming_path").Bool(false) {
		to = strings.TrimRight(to, "/") + "{path}"
	}
	e.Value.Redirect = &conf.Redirect{To: to, Status: cmp.Or(config.Get("status_code").Text(), "301")}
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
	hasTarget := host != "" || port != ""
	if share <= 0 || !ok || !hasTarget {
		e.Note(m.source, "see split")
		return
	}
	scheme, rest, _ := strings.Cut(next.Upstreams[0].URL, "://")
	mainAddress, path, _ := strings.Cut(rest, "/")
	mainHost, mainPort, _ := strings.Cut(mainAddress, ":")
	if path != "" {
		path = "/" + path
	}
	host = cmp.Or(host, mainHost)
	port = cmp.Or(port, mainPort)
	path = cmp.Or(config.Get("upstream_uri").Text(), path)
	remarks := m.targets(scheme, host, port, path, &next)
	if next.Host != "" {
		next.Host = host
	}
	e.Value.Split = append(e.Value.Split, conf.Split{
		Service: m.draft.Service(e.Value.Service+"-canary", next, remarks...),
		Weight:  conf.Percent(float64(min(share, 100)) / 100),
	})
}

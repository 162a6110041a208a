package translate

import (
	"slices"
	"strings"

	"sluice/conf"
	"sluice/node/kube/object"
)

// withoutOverridden returns a rule without the fields and filters that would undo an override.
func (r *routeTranslation) withoutOverridden(rule *object.Rule, e *effective) *object.Rule {
	if len(e.enforced) == 0 {
		return rule
	}
	for _, key := range ownKeys(rule) {
		if p := e.enforced[key]; p != nil {
			r.at.notice = p.key.String() + " overrides " + key
		}
	}
	out := *rule
	if e.enforced["timeout"] != nil {
		out.Timeouts.Request = ""
	}
	if e.enforced["retry"] != nil {
		out.Retry = nil
	}
	out.Filters = r.permittedFilters(rule.Filters, e)
	out.BackendRefs = slices.Clone(rule.BackendRefs)
	for i := range out.BackendRefs {
		ref := &out.BackendRefs[i]
		ref.Filters = r.permittedFilters(ref.Filters, e)
	}
	return &out
}

func (r *routeTranslation) permittedFilters(filters []object.Filter, e *effective) (permitted []object.Filter) {
	cors, setHeaders := e.enforced["cors"], e.enforced["set_headers"]
	for _, f := range filters {
		switch {
		case cors != nil && f.CORS != nil:
			continue
		case cors != nil && f.ResponseHeaderModifier != nil:
			f.ResponseHeaderModifier = r.withoutHeaders(f.ResponseHeaderModifier, cors, isCORSHeader)
		case setHeaders != nil && f.RequestHeaderModifier != nil:
			f.RequestHeaderModifier = r.withoutHeaders(f.RequestHeaderModifier, setHeaders, func(name string) bool {
				return setsHeader(&e.route, name)
			})
		}
		permitted = append(permitted, f)
	}
	return permitted
}

func isCORSHeader(name string) bool {
	return strings.HasPrefix(strings.ToLower(name), "access-control-")
}

// setsHeader reports whether set_headers has a name. Some services read _ as -.
func setsHeader(route *conf.Route, name string) bool {
	for own := range route.SetHeaders {
		if strings.EqualFold(strings.ReplaceAll(own, "_", "-"), strings.ReplaceAll(name, "_", "-")) {
			return true
		}
	}
	return false
}

// withoutHeaders returns a modifier that leaves alone the headers which a policy enforces.
func (r *routeTranslation) withoutHeaders(
	m *object.HeaderModifier, by *routePolicy, isEnforced func(name string) bool,
) *object.HeaderModifier {
	dropsName := func(name string) bool {
		if !isEnforced(name) {
			return false
		}
		r.at.notice = by.key.String() + " overrides the header " + name
		return true
	}
	drops := func(h object.ValueMatch) bool { return dropsName(h.Name) }
	return &object.HeaderModifier{
		Set:    slices.DeleteFunc(slices.Clone(m.Set), drops),
		Add:    slices.DeleteFunc(slices.Clone(m.Add), drops),
		Remove: slices.DeleteFunc(slices.Clone(m.Remove), dropsName),
	}
}

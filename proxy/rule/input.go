package rule

import (
	"net/http"
	"reflect"
	"slices"
	"strings"

	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"cel.dev/cel-go/common/types/traits"
	"cel.dev/cel-go/interpreter"

	"sluice/internal/fieldname"
)

// Input is what a rule decides about.
type Input struct {
	Tenant, Tier, Subject string // "": the caller has none
	Permissions           []string
	Claims                map[string]any

	Method, Host, Path string
	Header             http.Header
	// Hidden says which fields of Header the rule must not see. It may be nil.
	Hidden interface{ Hides(name string) bool }

	lookups lookups
}

// lookups caches what an evaluation has found in the header. CEL counts a lookup as one operation, but it reads the
// whole header, and a macro may repeat it.
type lookups struct {
	count  int
	values map[types.String]ref.Val // nil for a missing field
	all    traits.Mapper
}

// uncachedLookups is how many lookups come before the cache, which most rules so do not need.
const uncachedLookups = 16

var variables = []struct {
	name  string
	typ   *types.Type
	value func(*Input) any
}{
	{"tenant", types.StringType, func(in *Input) any { return ofCaller("tenant", in.Tenant) }},
	{"tier", types.StringType, func(in *Input) any { return ofCaller("tier", in.Tier) }},
	{"subject", types.StringType, func(in *Input) any { return ofCaller("subject", in.Subject) }},
	{"permissions", types.NewListType(types.StringType), func(in *Input) any { return in.Permissions }},
	{"claims", types.NewMapType(types.StringType, types.DynType), func(in *Input) any { return in.Claims }},
	{"request.method", types.StringType, func(in *Input) any { return types.String(in.Method) }},
	{"request.host", types.StringType, func(in *Input) any { return types.String(in.Host) }},
	{"request.path", types.StringType, func(in *Input) any { return types.String(in.Path) }},
	{"request.headers", types.NewMapType(types.StringType, types.StringType),
		func(in *Input) any { return (*headers)(in) }},
}

func ofCaller(name, value string) ref.Val {
	if value == "" {
		return types.NewErr("the caller has no %s", name)
	}
	return types.String(value)
}

// activation gives the interpreter the variables that it asks for.
type activation Input

func (a *activation) Parent() interpreter.Activation { return nil }

func (a *activation) ResolveName(name string) (any, bool) {
	for i := range variables {
		if variables[i].name == name {
			return variables[i].value((*Input)(a)), true
		}
	}
	return nil, false
}

// headers is the header as a map of CEL. A name finds all its spellings, and several values are joined by commas, so
// that a client cannot show one value to the rule and another to the service.
type headers Input

func (h *headers) visible(name string) bool { return h.Hidden == nil || !h.Hidden.Hides(name) }

func (h *headers) Find(key ref.Val) (ref.Val, bool) {
	wanted, ok := key.(types.String)
	if !ok {
		return nil, false
	}
	l := &h.lookups
	if value, cached := l.values[wanted]; cached {
		return value, value != nil
	}
	value := h.find(wanted)
	l.count++
	if l.count == uncachedLookups {
		l.values = map[types.String]ref.Val{}
	}
	if l.values != nil {
		l.values[wanted] = value
	}
	return value, value != nil
}

// find returns the value of a field, or nil.
func (h *headers) find(wanted types.String) ref.Val {
	var found []string
	for name, values := range h.Header {
		if !fieldname.Same(name, string(wanted)) || !h.visible(name) {
			continue
		}
		if found == nil {
			found = values
			continue
		}
		found = slices.Concat(found, values)
		slices.Sort(found) // a map has no order
	}
	if found == nil {
		return nil
	}
	return types.String(strings.Join(found, ", "))
}

func (h *headers) Get(key ref.Val) ref.Val {
	if value, ok := h.Find(key); ok {
		return value
	}
	return types.NewErr("no such key: %v", key)
}

func (h *headers) Contains(key ref.Val) ref.Val {
	_, ok := h.Find(key)
	return types.Bool(ok)
}

// all returns a plain map with the names in lower case, for the rare rule that looks at all of them.
func (h *headers) all() traits.Mapper {
	if h.lookups.all != nil {
		return h.lookups.all
	}
	m := make(map[string]string, len(h.Header))
	for name := range h.Header {
		if value, ok := h.Find(types.String(name)); ok {
			m[fieldname.Fold(name)] = string(value.(types.String))
		}
	}
	h.lookups.all = types.NewStringStringMap(types.DefaultTypeAdapter, m)
	return h.lookups.all
}

func (h *headers) Type() ref.Type                              { return types.MapType }
func (h *headers) Value() any                                  { return h.all().Value() }
func (h *headers) Size() ref.Val                               { return h.all().Size() }
func (h *headers) Iterator() traits.Iterator                   { return h.all().Iterator() }
func (h *headers) Equal(other ref.Val) ref.Val                 { return h.all().Equal(other) }
func (h *headers) ConvertToType(t ref.Type) ref.Val            { return h.all().ConvertToType(t) }
func (h *headers) ConvertToNative(t reflect.Type) (any, error) { return h.all().ConvertToNative(t) }

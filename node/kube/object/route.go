package object

import "encoding/json"

// Route is an HTTPRoute or a GRPCRoute.
type Route struct {
	Meta `json:"metadata"`
	Spec struct {
		ParentRefs []Ref    `json:"parentRefs"`
		Hostnames  []string `json:"hostnames,omitempty"`
		Rules      []Rule   `json:"rules"`
	} `json:"spec"`
	Status struct {
		Parents []ParentStatus `json:"parents"`
	} `json:"status"`
}

// ParentStatus is what one controller says about a route at one parent, or about a policy at one ancestor.
type ParentStatus struct {
	ParentRef      *Ref        `json:"parentRef,omitempty"`
	AncestorRef    *Ref        `json:"ancestorRef,omitempty"`
	ControllerName string      `json:"controllerName"`
	Conditions     []Condition `json:"conditions"`
}

// Rule says what happens to the requests that one of its matches describes.
type Rule struct {
	Name        string       `json:"name,omitempty"`
	Matches     []Match      `json:"matches,omitempty"`
	Filters     []Filter     `json:"filters,omitempty"`
	BackendRefs []BackendRef `json:"backendRefs,omitempty"`
	Timeouts    struct {
		Request        string `json:"request,omitempty"`
		BackendRequest string `json:"backendRequest,omitempty"`
	} `json:"timeouts,omitzero"`
	Retry *struct {
		Codes    []int  `json:"codes,omitempty"`
		Attempts *int   `json:"attempts,omitempty"`
		Backoff  string `json:"backoff,omitempty"`
	} `json:"retry,omitempty"`
	SessionPersistence *struct{} `json:"sessionPersistence,omitempty"`
}

// Match has conditions that must all hold.
type Match struct {
	Path        ValueMatch   `json:"path,omitzero"`
	Method      Method       `json:"method,omitzero"`
	Headers     []ValueMatch `json:"headers,omitempty"`
	QueryParams []ValueMatch `json:"queryParams,omitempty"`
}

// ValueMatch is a condition on the path, a header or a parameter.
type ValueMatch struct {
	Type  string `json:"type,omitempty"`
	Name  string `json:"name,omitempty"`
	Value string `json:"value"`
}

// Method is a method of HTTP, which is a text in an HTTPRoute, or one of gRPC.
type Method struct {
	HTTP    string `json:"http,omitempty"`
	Type    string `json:"type,omitempty"`
	Service string `json:"service,omitempty"`
	Method  string `json:"method,omitempty"`
}

// UnmarshalJSON implements [json.Unmarshaler].
func (m *Method) UnmarshalJSON(text []byte) error {
	if text[0] == '"' {
		return json.Unmarshal(text, &m.HTTP)
	}
	type fields Method
	return json.Unmarshal(text, (*fields)(m))
}

// BackendRef is a Service with its share of a rule's requests.
type BackendRef struct {
	Ref
	Weight  *int     `json:"weight,omitempty"`
	Filters []Filter `json:"filters,omitempty"`
}

// Filter has the field that its type names.
type Filter struct {
	Type                   string          `json:"type"`
	RequestHeaderModifier  *HeaderModifier `json:"requestHeaderModifier,omitempty"`
	ResponseHeaderModifier *HeaderModifier `json:"responseHeaderModifier,omitempty"`
	RequestRedirect        *URLChange      `json:"requestRedirect,omitempty"`
	URLRewrite             *URLChange      `json:"urlRewrite,omitempty"`
	RequestMirror          *Mirror         `json:"requestMirror,omitempty"`
	CORS                   *CORS           `json:"cors,omitempty"`
}

// HeaderModifier changes headers.
type HeaderModifier struct {
	Set    []ValueMatch `json:"set,omitempty"`
	Add    []ValueMatch `json:"add,omitempty"`
	Remove []string     `json:"remove,omitempty"`
}

// URLChange is a redirect or a rewrite.
type URLChange struct {
	Scheme     string `json:"scheme,omitempty"`
	Hostname   string `json:"hostname,omitempty"`
	Port       int    `json:"port,omitempty"`
	StatusCode int    `json:"statusCode,omitempty"`
	Path       *struct {
		Type               string `json:"type"`
		ReplaceFullPath    string `json:"replaceFullPath,omitempty"`
		ReplacePrefixMatch string `json:"replacePrefixMatch,omitempty"`
	} `json:"path,omitempty"`
}

// Mirror copies requests to another backend.
type Mirror struct {
	BackendRef Ref  `json:"backendRef"`
	Percent    *int `json:"percent,omitempty"`
	Fraction   *struct {
		Numerator   int `json:"numerator"`
		Denominator int `json:"denominator"`
	} `json:"fraction,omitempty"`
}

// CORS says what pages of other origins may do.
type CORS struct {
	AllowOrigins     []string `json:"allowOrigins,omitempty"`
	AllowMethods     []string `json:"allowMethods,omitempty"`
	AllowHeaders     []string `json:"allowHeaders,omitempty"`
	ExposeHeaders    []string `json:"exposeHeaders,omitempty"`
	AllowCredentials bool     `json:"allowCredentials,omitempty"`
	MaxAge           int      `json:"maxAge,omitempty"`
}

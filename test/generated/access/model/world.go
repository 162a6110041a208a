package model

// World is all that operators and teams have written. A field that JSON may omit is one that a case can do without.
type World struct {
	File    File     `json:"file"`
	Objects []Object `json:"objects,omitempty"`

	next *World // after the changes that wait; nil: none waits
}

// File is the part of sluice.yaml that differs between cases.
type File struct {
	Routes []Route `json:"routes,omitempty"`
	CORS   *CORS   `json:"cors,omitempty"`
	// ShopEverywhere means that the application Shop has no routes of its own, and so takes all that are left.
	ShopEverywhere bool `json:"shop_everywhere,omitempty"`

	SelfService *SelfService `json:"self_service,omitempty"`
}

// The applications of auth.logins. Services get the access token of Shop, and no token of Wiki.
const (
	Shop = "shop"
	Wiki = "wiki"
)

// Route is a route of the file.
type Route struct {
	Name       string      `json:"name"`
	Host       string      `json:"host,omitempty"`
	Path       string      `json:"path"`
	Methods    []string    `json:"methods,omitempty"`
	Beta       bool        `json:"beta,omitempty"` // only for requests with the header X-Beta
	Service    string      `json:"service"`
	ServiceFor *ServiceFor `json:"service_for,omitempty"`
	Visitors   string      `json:"visitors,omitempty"`
	Login      string      `json:"login,omitempty"` // the application that names the route
	Guard
}

// ServiceFor sends some tenants to other services.
type ServiceFor struct {
	Tenants map[string]string `json:"tenants,omitempty"`
	Tiers   map[string]string `json:"tiers,omitempty"`
}

// Guard has the keys that routes and policies share, under their names in the manual.
type Guard struct {
	Auth       string   `json:"auth,omitempty"`
	Require    []string `json:"require,omitempty"`
	Tenants    []string `json:"tenants,omitempty"`
	Tiers      []string `json:"tiers,omitempty"`
	TokenFrom  []string `json:"token_from,omitempty"`
	IP         *IP      `json:"ip,omitempty"`
	CORS       *CORS    `json:"cors,omitempty"`
	Authorizer string   `json:"authorizer,omitempty"`
	Allow      string   `json:"allow,omitempty"`
	HTTPSOnly  bool     `json:"https_only,omitempty"`
	Cost       int      `json:"cost,omitempty"`
}

// IP is a pair of address lists.
type IP struct {
	Allow []string `json:"allow,omitempty"`
	Deny  []string `json:"deny,omitempty"`
}

// CORS says which pages may call a route.
type CORS struct {
	Origins     []string `json:"origins"`
	Credentials bool     `json:"credentials,omitempty"`
}

// The kinds of objects.
const (
	Gateway     = "Gateway"
	HTTPRoute   = "HTTPRoute"
	GRPCRoute   = "GRPCRoute"
	RoutePolicy = "RoutePolicy"
)

// Object is an object of Kubernetes. Its kind says which fields count.
type Object struct {
	Kind      string `json:"kind"`
	Namespace string `json:"namespace"`
	Name      string `json:"name"`
	Created   int    `json:"created"` // in seconds; the older object has the lower number

	// Of a Gateway.
	Listeners []Listener `json:"listeners,omitempty"`
	IdlePorts int        `json:"idle_ports,omitempty"` // further ports that nobody uses

	// Of a route.
	Parents   []Ref    `json:"parents,omitempty"`
	Hostnames []string `json:"hostnames,omitempty"`
	Rules     []Rule   `json:"rules,omitempty"`

	// Of a policy.
	Targets   []Ref  `json:"targets,omitempty"`
	Defaults  *Guard `json:"defaults,omitempty"`
	Overrides *Guard `json:"overrides,omitempty"`
	Misspelt  bool   `json:"misspelt,omitempty"` // it also has an unknown key
}

// Listener is a listener of a Gateway, for HTTP on port 80 or for HTTPS on port 443.
type Listener struct {
	Name     string `json:"name"`
	Hostname string `json:"hostname,omitempty"`
	TLS      bool   `json:"tls,omitempty"`
	Private  bool   `json:"private,omitempty"` // only for routes of the Gateway's namespace
	Broken   bool   `json:"broken,omitempty"`  // its certificate is missing
}

// Ref names an object, or one of its listeners or rules. The target of a policy has no namespace.
type Ref struct {
	Kind      string `json:"kind"`
	Namespace string `json:"namespace,omitempty"`
	Name      string `json:"name"`
	Section   string `json:"section,omitempty"`
}

// Rule is a rule of a route, with one match. That of a GRPCRoute matches every call.
type Rule struct {
	Name    string `json:"name"`
	Path    string `json:"path,omitempty"` // as in the file: /exact or /prefix/*; absent: all
	Method  string `json:"method,omitempty"`
	Beta    bool   `json:"beta,omitempty"`
	Backend string `json:"backend"` // NAMESPACE/NAME
}

package conf

// Services that decide about requests. docs/authorization.md has an example of each protocol.

// The protocols of authorizers.
const (
	ForwardAuth = "forward_auth"
	AuthRequest = "auth_request"
	ExtAuthz    = "ext_authz"
	OPA         = "opa"
)

// SignInAtLocation is the value of sign_in that leaves the address to the authorizer.
const SignInAtLocation = "location"

// Authorizer is a service that is asked whether a request may pass.
type Authorizer struct {
	Service     string            `yaml:"service" need:"true" doc:"The service that is asked. Its upstreams, TLS, health checks and breaker apply."`
	Path        string            `yaml:"path" doc:"Path that is asked, with a query if it needs one. With ext_authz, the client's path follows it." default:"/" why:"small authorizers answer on every path"`
	Protocol    string            `yaml:"protocol" enum:"forward_auth|auth_request|ext_authz|opa" doc:"How it is asked: as by Traefik's forwardAuth and Caddy's forward_auth, by nginx's auth_request, by Envoy's ext_authz over HTTP, or by the data API of Open Policy Agent." default:"forward_auth" why:"most authorizers speak it, and it leaves the refusal to them"`
	Timeout     Duration          `yaml:"timeout" min:"1ms" max:"10m" doc:"How long the whole answer may take. After that the request gets 503." default:"5s" why:"enough to renew a session at an identity provider; every request waits this long for one that hangs"`
	SendHeaders []string          `yaml:"send_headers" doc:"Headers of the client that the authorizer gets. A name may end with *. Absent: all."`
	SetHeaders  map[string]string `yaml:"set_headers" doc:"Further headers for the authorizer. They may have {placeholders}; an empty value removes one."`
	KeepMethod  bool              `yaml:"keep_method" doc:"Ask with the client's method in place of GET. ext_authz always does."`
	Body        Size              `yaml:"body" min:"1B" max:"64MiB" doc:"The authorizer gets the body, which may be this large; larger ones get 413. Absent: it gets no body."`
	CopyHeaders []string          `yaml:"copy_headers" doc:"Headers of an answer that allows, which the route's service gets. It never gets them from a client. A name may end with *."`
	Cookies     []string          `yaml:"cookies" doc:"Cookies that the authorizer may set at the client when it allows. A name may end with *, and * alone means all."`
	SignIn      string            `yaml:"sign_in" doc:"Where clients are sent with 302 when the authorizer answers 401: a path or URL with {placeholders}, such as /oauth2/start?rd={uri}; or the word location, for the Location of the answer. Absent: they get the 401."`
	Cache       *AuthorizerCache  `yaml:"cache" doc:"Keep answers for each verified caller, as in cache: 30s. Absent: the authorizer is asked about every request."`
}

// AuthorizerCache says for how long, and for which requests, an answer holds.
type AuthorizerCache struct {
	For Duration `yaml:"for" need:"true" short:"true" min:"1ms" max:"24h" doc:"How long an answer is kept."`
	By  string   `yaml:"by" enum:"request|caller" doc:"request: an answer holds for the same credential, address, method, URL, headers and body; caller: for all requests with the same credential on the route, which is right only if the authorizer looks at nothing else." default:"request" why:"an answer about one request must not open another"`
}

package conf

// Sticky keeps a client at one endpoint of a service by a cookie.
type Sticky struct {
	Cookie   string   `yaml:"cookie" short:"true" doc:"Name of the cookie. Absent: sluice- and eight characters that differ from service to service."`
	For      Duration `yaml:"for" min:"1s" max:"400d" doc:"How long the client keeps the cookie (Max-Age). Absent: until the browser is closed."`
	Path     string   `yaml:"path" doc:"Path of the cookie." default:"/" why:"all routes to the service share the session"`
	Domain   string   `yaml:"domain" doc:"Domain of the cookie. Absent: only the host that set it gets it."`
	SameSite string   `yaml:"same_site" enum:"lax|strict|none" doc:"SameSite of the cookie; none is for pages of other sites." default:"lax" why:"a link from another site leads to the same session"`
	Secure   bool     `yaml:"secure" doc:"Mark the cookie Secure even when the request is not known to have come by https."`
	HTTPOnly bool     `yaml:"http_only" doc:"Hide the cookie from scripts." default:"true" why:"no script needs it"`
}

// Mirror sends copies of a route's requests to another service, whose answers nobody gets.
type Mirror struct {
	Service    string  `yaml:"service" need:"true" short:"true" doc:"The service that gets the copies."`
	Sample     Percent `yaml:"sample" doc:"Share of the requests that are copied." default:"100%" why:"as in nginx and Envoy"`
	Body       bool    `yaml:"body" doc:"Whether a copy has the body of the request." default:"true" why:"a service needs it to do the same work"`
	MaxBody    Size    `yaml:"max_body" min:"1B" max:"16MiB" doc:"Requests with a larger body are not copied." default:"1MiB" why:"a copy is held in memory, and larger bodies are uploads"`
	Concurrent int     `yaml:"concurrent" min:"1" max:"10000" doc:"Most copies under way at once, at each node; further requests are not copied." default:"256" why:"a mirror that hangs holds no more connections than that"`
}

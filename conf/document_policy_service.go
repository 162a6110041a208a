package conf

// PolicyOpenAPI is the OpenAPI document of a Service of Kubernetes. It can come only from the Service's own pods.
type PolicyOpenAPI struct {
	// Path at which the pods serve the document; auto: /openapi.json.
	URL string `yaml:"url" short:"true" default:"auto"`

	// Handling of a request that does not match the document, as in a service's openapi.validate.
	// Reason for the default: a document can lag behind its service, so check the reports before you enforce it.
	Validate string `yaml:"validate" enum:"off|report|enforce|requests" default:"report"`

	// Handling of a path or method that is not in the document. refuse reports it, and with enforce returns 404 or 405.
	// pass forwards the request without a report.
	// Reason for the default: an undocumented path may be exposed by mistake.
	Undocumented string `yaml:"undocumented" enum:"refuse|pass" default:"refuse"`

	// Form of a 422: problem (RFC 9457), or fastapi, in which detail is the list of errors. Absent: problem.
	Errors string `yaml:"errors" enum:"problem|fastapi"`

	// How often sluice checks whether the document has changed.
	Refresh Duration `yaml:"refresh" min:"10s" max:"24h" default:"30s"`
}

// OfService returns the settings for a discovered service, whose URL is a path.
func (o *PolicyOpenAPI) OfService() *OpenAPI {
	s := &OpenAPI{URL: o.URL, Validate: o.Validate, Undocumented: o.Undocumented, Errors: o.Errors, Refresh: o.Refresh}
	s.URL = s.Path()
	return s
}

// serviceSettingsOfPolicy checks the keys of a RoutePolicy that are about Services.
func (v *validator) serviceSettingsOfPolicy(path string, rt *Route) {
	v.capacity(path+".capacity", rt.Capacity)
	o := rt.OpenAPI
	if o == nil || o.URL == "auto" || v.broken(path+".openapi") {
		return
	}
	if !IsDocumentPath(o.URL) {
		v.invalid(path+".openapi.url", o.URL, "is not a path at the pods of the Service",
			"write auto, or a path of up to 256 characters such as /v3/api-docs")
	}
}

// serviceSettingsInRoutes rejects these keys in the routes of a file.
func (v *validator) serviceSettingsInRoutes() {
	for i := range v.doc.Routes {
		for _, key := range []string{"capacity", "openapi"} {
			if path := indexPath("routes", i) + "." + key; v.given(path) {
				v.errorf(path, "move it to the route's service", "only a RoutePolicy has %s beside keys of a route", key)
			}
		}
	}
}

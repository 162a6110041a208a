package conf

import (
	"net"
	"net/url"
	"strings"
)

// DefaultIssuers returns advice for each issuer, of tokens or of a login, that comes from the default of a variable.
// Such a default is usually the issuer of development.
func (d *Document) DefaultIssuers() (advice Problems) {
	for path, source := range d.replaced {
		authenticates := strings.HasPrefix(path, "auth.") || strings.HasPrefix(path, "admin.oidc.")
		if authenticates && strings.HasSuffix(path, ".issuer") {
			advice = append(advice, d.Advice(path,
				source+" is missing or empty, so the gateway trusts the default issuer, which may be that of development",
				"set "+source+" to the issuer of production"))
		}
	}
	advice.Sort()
	return advice
}

// DefaultUpstreams returns a warning for each service with a loopback URL that is the default of a variable, as sluice
// init writes it. A service that really runs beside the gateway has that URL in the variable, or no variable.
func (d *Document) DefaultUpstreams() (warnings Problems) {
	for name, service := range d.Services {
		for i, upstream := range service.Upstreams {
			path := indexPath(ServicePath(name)+".upstreams", i)
			source := d.replaced[path]
			if source == "" && isExpression(d.written[path+".url"]) {
				source = d.replaced[path+".url"]
			}
			u, err := url.Parse(upstream.URL)
			if source == "" || err != nil {
				continue
			}
			host := u.Hostname()
			ip := net.ParseIP(host)
			if host == "localhost" || ip.IsLoopback() || ip.IsUnspecified() {
				warnings = append(warnings, Problem{
					Position: d.Pos(path), Path: path, Severity: SeverityWarning,
					Message: source + " is missing or empty, so the gateway looks for the service on its own machine",
					Hint:    "set " + source + " to the URLs of the service's instances",
				})
				break
			}
		}
	}
	warnings.Sort()
	return warnings
}

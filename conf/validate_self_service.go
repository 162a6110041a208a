package conf

import (
	"path/filepath"
	"slices"
	"strings"
)

// logoTypes are the extensions of the files that can be a logo.
var logoTypes = []string{".svg", ".png", ".jpg", ".jpeg", ".webp"}

func (v *validator) selfService() {
	s := v.doc.SelfService
	if s == nil {
		return
	}
	if !loginPath().MatchString(s.Path) {
		v.invalid("self_service.path", s.Path, "is not a plain path", "write it as /account, without a trailing slash")
	}
	for at, host := range v.texts("self_service.host", s.Hosts) {
		v.syntax(at, host, hostPattern(host))
	}
	v.limit("self_service.limit", s.Limit)
	v.cors("self_service.cors", s.CORS)
	if v.given("self_service.keys") && v.doc.Auth.APIKeys == nil {
		v.warnf("self_service.keys", "add api_keys: {} to auth", "the gateway accepts no API keys")
	}
	if s.Domains != nil {
		for at, name := range v.texts("self_service.domains.reserved", s.Domains.Reserved) {
			if _, err := DomainName(name); err != nil || strings.HasPrefix(name, "*") {
				v.invalid(at, name, "is not a domain", "write it as acme.example, which includes the names below")
			}
		}
		v.resolvers("self_service.domains.resolvers", s.Domains.Resolvers)
	}
	for i := range v.doc.Routes {
		if rt := &v.doc.Routes[i]; rt.SelfService {
			v.selfServicePage(s.Page, rt)
		} else {
			v.besideSelfService(indexPath("routes", i), rt)
		}
	}
}

// besideSelfService refuses a route that would take the name or some requests of self_service.
func (v *validator) besideSelfService(at string, rt *Route) {
	s := v.doc.SelfService
	if rt.Name == SelfServiceRoute {
		v.errorf(at+".name", "give this route another name", "%s is the name of the route of self_service", rt.Name)
	}
	sharesHost := len(rt.Hosts) == 0 || slices.ContainsFunc(rt.Hosts, func(host string) bool {
		return s.Serves(CanonicalHost(host))
	})
	if sharesHost && strings.HasPrefix(rt.Path+"/", s.Path+"/") {
		v.errorf(at+".path", "change this path, or self_service.path", "%s belongs to self_service", s.Path)
	}
}

func (v *validator) selfServicePage(page *SelfServicePage, own *Route) {
	if page == nil {
		return
	}
	if v.doc.Auth.LoginOf(own) == "" {
		v.errorf("self_service.page", "add an application to auth.logins, or "+SelfServiceRoute+" to the routes of one",
			"browsers cannot log in to the page")
	}
	if page.Logo != "" && !slices.Contains(logoTypes, strings.ToLower(filepath.Ext(page.Logo))) {
		v.errorf("self_service.page.logo", "name a file that ends in "+strings.Join(logoTypes, ", "), "is not an image")
	}
	hex, marked := strings.CutPrefix(page.Color, "#")
	isColor := marked && (len(hex) == 3 || len(hex) == 6) && consistsOf(hex, digits+"abcdefABCDEF")
	if page.Color != "" && !isColor {
		v.invalid("self_service.page.color", page.Color, "is not a colour", `write it in quotes, as in "#0b7285"`)
	}
}

package draft

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"sluice/conf"
	"sluice/internal/fieldname"
)

// UseAuthorizer gives a route an authorizer, and adds that to the draft unless an equal one is there. why says why it
// cannot.
func (d *Draft) UseAuthorizer(r *conf.Route, a conf.Authorizer) (why string) {
	for _, name := range a.CopyHeaders {
		if Identity(name) || Framing(name) || fieldname.Patterns(conf.GatewayFields).Has(name) {
			return "sluice writes " + name + " itself, and takes it from no authorizer"
		}
	}
	for name := range a.SetHeaders {
		if Identity(name) {
			return FromCredential
		}
	}
	name := a.Service
	for n := 2; ; n++ {
		if other, taken := d.Settings.Authorizers[name]; !taken || Same(other, a) {
			break
		}
		name = fmt.Sprintf("%s-%d", a.Service, n)
	}
	if r.Authorizer != "" && r.Authorizer != name {
		return "a route asks one authorizer, and this is a second one"
	}
	Put(&d.Settings.Authorizers, name, a)
	r.Authorizer = name
	return ""
}

// CopyHeader lets the service get a header of an authorizer's response.
func CopyHeader(a *conf.Authorizer, name string) {
	if !slices.ContainsFunc(a.CopyHeaders, func(other string) bool { return strings.EqualFold(other, name) }) {
		a.CopyHeaders = append(a.CopyHeaders, name)
	}
}

// dropAuthorizers removes those that no route uses.
func (d *Draft) dropAuthorizers() {
	maps.DeleteFunc(d.Settings.Authorizers, func(name string, _ conf.Authorizer) bool {
		return !slices.ContainsFunc(d.Routes, func(e *Route) bool { return e.Value.Authorizer == name })
	})
	if len(d.Settings.Authorizers) == 0 {
		d.Settings.Authorizers = nil
	}
}

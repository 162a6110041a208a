package conf

import (
	"reflect"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

var controllerName = regexp.MustCompile(`^[a-z0-9]([-a-z0-9.]*[a-z0-9])?/[-a-z0-9./]*[a-z0-9]$`)

func (v *validator) kubernetes() {
	k := v.doc.Kubernetes
	if k == nil || v.broken("kubernetes") {
		return
	}
	if len(k.Pods) == 0 {
		v.errorf("kubernetes.pods", "write the labels, such as {app.kubernetes.io/name: sluice}", "there are no labels")
	}
	if at := "kubernetes.controller"; !controllerName.MatchString(k.Controller) {
		v.invalid(at, k.Controller, "is not the name of a controller",
			"write a domain and a path in lower case, such as example.com/sluice")
	}
	v.url("kubernetes.url", k.URL, "https")
	if k.Bind != "" && !isAddress(k.Bind) {
		v.invalid("kubernetes.bind", k.Bind, "is not an IP address",
			"write an address without a port, such as 10.0.0.7")
	}
	if s := &k.Service; s.Type != "LoadBalancer" {
		const hint = "remove it, or write type: LoadBalancer"
		if s.LoadBalancerClass != "" {
			v.errorf("kubernetes.service.load_balancer_class", hint,
				"a Service of the type %s has no load balancer", s.Type)
		}
		if len(s.LoadBalancerSourceRanges) > 0 {
			v.errorf("kubernetes.service.load_balancer_source_ranges", hint,
				"a Service of the type %s has no load balancer, so every client would be admitted", s.Type)
		}
	}
}

// PolicyRoute reads the settings of a RoutePolicy, a JSON object, and checks them as those of a route in d. Variables
// are not expanded. Where the policy is silent, the route is as the Gateway API specifies it: it needs no credential,
// uses no quota and does not change redirects.
func (d *Document) PolicyRoute(settings []byte) (Route, Problems) {
	const file, path = "policy", "routes[0]"
	r := newReport(file)
	root := parseSyntax(r, file, settings, maxNodes)
	if root == nil {
		return Route{}, r.finish()
	}
	for i := 0; i < len(root.Content); i += 2 {
		if key := root.Content[i].Value; !slices.Contains(PolicyKeys, key) {
			hint := DidYouMean(key, "keys here", PolicyKeys)
			return Route{}, Problems{{Path: key, Message: "unknown key", Hint: hint}}
		}
	}
	asInFile(root, "")
	for _, word := range []string{"path", "/*", "service", "backend"} {
		root.Content = append(root.Content, &yaml.Node{Kind: yaml.ScalarNode, Value: word})
	}
	one := *d
	one.Routes = make([]Route, 1)
	one.Services = map[string]Service{"backend": Defaults[Service]()}
	rt := &one.Routes[0]
	dec := newDecoder(r, newSources(file), nil)
	dec.section(root, reflect.ValueOf(rt).Elem(), path)
	one.positions, one.given = dec.positions, dec.given
	if at := path + ".limit"; dec.decided[at] && rt.Limit == nil {
		dec.at(one.Pos(at), at, "none is only for the routes of a file", largeLimitHint)
	}
	if !dec.given[path+".auth"] && !rt.uses(Identity) {
		rt.Auth = "none"
	}
	if !dec.given[path+".cost"] && rt.Auth == "none" {
		rt.Cost = Cost{}
		if rt.Limit != nil && rt.Limit.Cost == nil {
			rt.Limit.Cost = &Cost{Each: 1} // the limit counts, and no quota does
		}
	}
	deriveDefaults(&Document{Routes: one.Routes, provenance: dec.provenance}) // one shares the rest with d
	v := &validator{doc: &one, dec: dec, ofPolicy: true}
	v.routes()
	v.addressLists()
	sameUnit := func(own Route) bool { return own.QuotaCost().Counts() == rt.QuotaCost().Counts() }
	if rt.QuotaCost().From != "" && !slices.ContainsFunc(d.Routes, sameUnit) {
		v.errorf(path+".cost", "write it as limit.cost, which counts for this rule alone",
			"the tiers of all tenants would count in this unit, and no route of the file has it")
	}
	v.serviceSettingsOfPolicy(path, rt)
	if l := d.Limits.Anonymous; l != nil && rt.Auth != "required" && (rt.Cost.Each > 0 || rt.Cost.From != "") {
		v.warnf(path+".cost", "write cost: 0 for a route without quotas",
			"callers without a tenant also count for limits.anonymous, which allows %d requests per %v",
			l.Requests, l.Per)
	}
	problems := r.finish()
	for i := range problems {
		problems[i].Path = strings.TrimPrefix(problems[i].Path, path+".")
		if problems[i].Path == path {
			problems[i].Path = "spec"
		}
	}
	rt.Path = ""
	rt.Service = ""
	rt.Rewrites = nil
	return *rt, problems
}

// asInFile changes the value of a key so that the decoder reads what its author wrote. ${ is a plain text. And kubectl
// reads YAML 1.1, in which the words on and off are true and false.
func asInFile(n *yaml.Node, key string) {
	n.Value = strings.ReplaceAll(n.Value, "${", "$${")
	if n.ShortTag() == "!!bool" && (key == "mode" || key == "compress" || key == "responses" || key == "validate") {
		n.Tag, n.Value = "!!str", switchWords[n.Value]
	}
	for i, child := range n.Content {
		if n.Kind == yaml.MappingNode && i%2 == 1 {
			key = n.Content[i-1].Value
		}
		asInFile(child, key)
	}
}

// Defaults returns a section, such as [Service], with its defaults.
func Defaults[T any]() T {
	var section T
	newDecoder(newReport(""), new(Sources), nil).fill(reflect.ValueOf(&section).Elem(), "", nil)
	return section
}

package traefik

import (
	"cmp"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"sluice/cmd/importer/draft"
)

// fromObjects returns the dynamic configuration that the Kubernetes objects in a file make.
func fromObjects(file string, content []byte) (draft.Value, error) {
	tree := draft.Mapping(1)
	const kinds = "IngressRoute(?:TCP|UDP)?|Middleware|TraefikService|ServersTransport|TLSOption"
	return draft.NewValue(file, tree), draft.EachObject(file, content, kinds, func(object *yaml.Node) {
		name, spec := find(object, "metadata", "name"), find(object, "spec")
		if name == nil || spec == nil || spec.Kind != yaml.MappingNode {
			return
		}
		switch kind := text(object, "kind"); kind {
		case "IngressRoute":
			ingress(tree, name.Value, spec)
		case "IngressRouteTCP", "IngressRouteUDP":
			put(tree, spec, strings.TrimPrefix(kind, "IngressRoute"), name.Value) // for a remark
		case "Middleware":
			if chain := find(spec, "chain", "middlewares"); chain != nil {
				*chain = *names(chain)
			}
			put(tree, spec, "http", "middlewares", name.Value)
		case "TraefikService":
			put(tree, service(tree, spec), "http", "services", name.Value)
		case "ServersTransport":
			put(tree, spec, "http", "serversTransports", name.Value)
		case "TLSOption":
			put(tree, spec, "tls", "options", name.Value)
		}
	})
}

// ingress adds a router for each route of an IngressRoute.
func ingress(tree *yaml.Node, name string, spec *yaml.Node) {
	routes := items(spec, "routes")
	for i, route := range routes {
		router := name
		if len(routes) > 1 {
			router += "-" + strconv.Itoa(i+1)
		}
		at := draft.Mapping(route.Line)
		set(at, []string{"rule"}, text(route, "match"), route.Line)
		put(at, find(route, "priority"), "priority")
		if members := find(route, "middlewares"); members != nil {
			put(at, names(members), "middlewares")
		}
		if options := find(spec, "tls", "options"); options != nil && options.Kind == yaml.MappingNode {
			*options = *draft.Scalar(options.Line, text(options, "name"))
		}
		put(at, find(spec, "entryPoints"), "entryPoints")
		put(at, find(spec, "tls"), "tls")
		put(at, find(spec, "parentRefs"), "parentRefs")
		if services := find(route, "services"); services != nil && len(services.Content) == 1 {
			set(at, []string{"service"}, serviceName(tree, services.Content[0]), services.Line)
		} else if services != nil {
			weighted := draft.Mapping(services.Line)
			put(weighted, services, "weighted", "services")
			put(tree, service(tree, weighted), "http", "services", router)
			set(at, []string{"service"}, router, services.Line)
		}
		put(tree, at, "http", "routers", router)
	}
}

// service returns a service that consists of others, whose references become names.
func service(tree, spec *yaml.Node) *yaml.Node {
	for _, part := range items(spec, "weighted", "services") {
		name, weight := serviceName(tree, part), find(part, "weight")
		*part = *draft.Mapping(part.Line)
		set(part, []string{"name"}, name, part.Line)
		put(part, weight, "weight")
	}
	if mirroring := find(spec, "mirroring"); mirroring != nil {
		set(mirroring, []string{"service"}, serviceName(tree, mirroring), mirroring.Line)
	}
	for _, m := range items(spec, "mirroring", "mirrors") {
		put(m, draft.Scalar(m.Line, serviceName(tree, m)), "name")
	}
	return spec
}

// serviceName returns the name of the service that an object refers to. A service of Kubernetes is added, with the name
// by which the cluster finds it.
func serviceName(tree, to *yaml.Node) string {
	name, port := text(to, "name"), text(to, "port")
	if text(to, "kind") == "TraefikService" {
		return name
	}
	host := name
	if namespace := text(to, "namespace"); namespace != "" {
		host += "." + namespace + ".svc"
	}
	scheme := "http"
	if port == "443" {
		scheme = "https"
	}
	scheme = cmp.Or(text(to, "scheme"), scheme)
	key := strings.TrimSuffix(name+"-"+port, "-")
	balancer := draft.Mapping(to.Line)
	url := strings.TrimSuffix(scheme+"://"+host+":"+port, ":")
	put(balancer, draft.Sequence(to.Line, server(url, to.Line)), "servers")
	for _, setting := range []string{"passHostHeader", "healthCheck", "sticky", "serversTransport", "strategy"} {
		put(balancer, find(to, setting), setting)
	}
	put(tree, balancer, "http", "services", key, "loadBalancer")
	return key
}

// names returns a list of references as one of names.
func names(references *yaml.Node) *yaml.Node {
	list := draft.Sequence(references.Line)
	for _, r := range references.Content {
		list.Content = append(list.Content, draft.Scalar(r.Line, text(r, "name")))
	}
	return list
}

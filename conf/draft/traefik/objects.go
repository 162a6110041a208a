package traefik

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"sluice/conf/draft"
)

// fromObjects returns the dynamic configuration that the Kubernetes objects in a file make.
func fromObjects(file string, content []byte) (draft.Value, error) {
	tree := &yaml.Node{Kind: yaml.MappingNode, Tag: "!!map", Line: 1}
	documents := yaml.NewDecoder(bytes.NewReader(content))
	for {
		var document yaml.Node
		if err := documents.Decode(&document); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return draft.Value{}, fmt.Errorf("%s: %w", file, err)
		}
		object := document.Content[0]
		name, spec := find(object, "metadata", "name"), find(object, "spec")
		if name == nil || spec == nil || spec.Kind != yaml.MappingNode {
			continue
		}
		switch text(find(object, "kind")) {
		case "IngressRoute":
			ingress(tree, name.Value, spec)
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
	}
	return draft.NewValue(file, tree), nil
}

// ingress adds a router for each route of an IngressRoute.
func ingress(tree *yaml.Node, name string, spec *yaml.Node) {
	routes := find(spec, "routes")
	if routes == nil {
		return
	}
	for i, route := range routes.Content {
		router := name
		if len(routes.Content) > 1 {
			router += "-" + strconv.Itoa(i+1)
		}
		at := &yaml.Node{Kind: yaml.MappingNode, Tag: "!!map", Line: route.Line}
		set(at, []string{"rule"}, text(find(route, "match")), route.Line)
		if priority := find(route, "priority"); priority != nil {
			put(at, priority, "priority")
		}
		if members := find(route, "middlewares"); members != nil {
			put(at, names(members), "middlewares")
		}
		for _, key := range []string{"entryPoints", "tls"} {
			if value := find(spec, key); value != nil {
				if options := find(value, "options"); options != nil && options.Kind == yaml.MappingNode {
					*options = yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: text(find(options, "name")),
						Line: options.Line}
				}
				put(at, value, key)
			}
		}
		if services := find(route, "services"); services != nil && len(services.Content) == 1 {
			set(at, []string{"service"}, serviceName(tree, services.Content[0]), services.Line)
		} else if services != nil {
			weighted := &yaml.Node{Kind: yaml.MappingNode, Tag: "!!map", Line: services.Line}
			put(weighted, services, "weighted", "services")
			put(tree, service(tree, weighted), "http", "services", router)
			set(at, []string{"service"}, router, services.Line)
		}
		put(tree, at, "http", "routers", router)
	}
}

// service returns a service that consists of others, whose references become names.
func service(tree, spec *yaml.Node) *yaml.Node {
	if parts := find(spec, "weighted", "services"); parts != nil {
		for _, part := range parts.Content {
			name := serviceName(tree, part)
			weight := find(part, "weight")
			*part = yaml.Node{Kind: yaml.MappingNode, Tag: "!!map", Line: part.Line}
			set(part, []string{"name"}, name, part.Line)
			if weight != nil {
				put(part, weight, "weight")
			}
		}
	}
	if mirroring := find(spec, "mirroring"); mirroring != nil {
		set(mirroring, []string{"service"}, serviceName(tree, mirroring), mirroring.Line)
		if mirrors := find(mirroring, "mirrors"); mirrors != nil {
			for _, m := range mirrors.Content {
				put(m, &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: serviceName(tree, m), Line: m.Line},
					"name")
			}
		}
	}
	return spec
}

// serviceName returns the name of the service that an object refers to. A service of Kubernetes is added, with the name
// by which the cluster finds it.
func serviceName(tree, to *yaml.Node) string {
	name, port := text(find(to, "name")), text(find(to, "port"))
	if text(find(to, "kind")) == "TraefikService" {
		return name
	}
	host := name
	if namespace := text(find(to, "namespace")); namespace != "" {
		host += "." + namespace + ".svc"
	}
	scheme := text(find(to, "scheme"))
	if scheme == "" {
		scheme = map[string]string{"443": "https"}[port]
	}
	if scheme == "" {
		scheme = "http"
	}
	key := strings.TrimSuffix(name+"-"+port, "-")
	balancer := &yaml.Node{Kind: yaml.MappingNode, Tag: "!!map", Line: to.Line}
	server := &yaml.Node{Kind: yaml.MappingNode, Tag: "!!map", Line: to.Line}
	set(server, []string{"url"}, strings.TrimSuffix(scheme+"://"+host+":"+port, ":"), to.Line)
	put(balancer, &yaml.Node{Kind: yaml.SequenceNode, Tag: "!!seq", Line: to.Line, Content: []*yaml.Node{server}},
		"servers")
	for _, setting := range []string{"passHostHeader", "healthCheck", "sticky", "serversTransport"} {
		if value := find(to, setting); value != nil {
			put(balancer, value, setting)
		}
	}
	put(tree, balancer, "http", "services", key, "loadBalancer")
	return key
}

// names returns a list of references as one of names.
func names(references *yaml.Node) *yaml.Node {
	list := &yaml.Node{Kind: yaml.SequenceNode, Tag: "!!seq", Line: references.Line}
	for _, r := range references.Content {
		list.Content = append(list.Content, &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str",
			Value: text(find(r, "name")), Line: r.Line})
	}
	return list
}

func text(n *yaml.Node) string {
	if n == nil || n.Kind != yaml.ScalarNode {
		return ""
	}
	return n.Value
}

// put puts a value at a path, in place of one that is there.
func put(n, value *yaml.Node, path ...string) {
	at := set(n, path, "", value.Line)
	*at = *value
}

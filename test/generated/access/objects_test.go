package access

import (
	"cmp"
	"maps"
	"strconv"
	"strings"
	"time"

	"sluice/test/generated/access/model"
	"sluice/test/internal/kubetest"
)

const (
	gatewayGroup = "gateway.networking.k8s.io"
	gatewayName  = "edge"
	// anchor is the name of what keeps the ports of Gateways open between cases, and of the objects that show how far
	// the gateway has read.
	anchor = "anchor"
)

var resources = map[string]string{
	model.Gateway: "gateways", model.HTTPRoute: "httproutes", model.GRPCRoute: "grpcroutes",
	model.RoutePolicy: "routepolicies",
}

func key(resource, namespace, name string) kubetest.Key {
	return kubetest.Key{Resource: resource, Namespace: namespace, Name: name}
}

func keyFor(r model.Ref) kubetest.Key { return key(resources[r.Kind], r.Namespace, r.Name) }

func portOf(secure bool) int {
	if secure {
		return 443
	}
	return 80
}

// manifest returns an object as the API server stores it, with the defaults of its definition.
func manifest(o model.Object) object {
	var spec object
	switch o.Kind {
	case model.Gateway:
		spec = gatewaySpec(o)
	case model.RoutePolicy:
		spec = policySpec(o)
	default:
		spec = routeSpec(o)
	}
	created := time.Date(2026, 1, 1, 0, 0, o.Created, 0, time.UTC)
	return object{"kind": o.Kind, "metadata": object{"creationTimestamp": created}, "spec": spec}
}

func gatewaySpec(o model.Object) object {
	listeners := []object{
		listenerSpec(model.Listener{Name: anchor, Hostname: "anchor.invalid", Private: true}),
		listenerSpec(model.Listener{Name: anchor + "-tls", Hostname: "anchor.invalid", Private: true, TLS: true}),
	}
	for _, l := range o.Listeners {
		listeners = append(listeners, listenerSpec(l))
	}
	for i := range o.IdlePorts {
		idle := listenerSpec(model.Listener{Name: "idle-" + strconv.Itoa(i), Private: true})
		idle["port"] = 8000 + i
		listeners = append(listeners, idle)
	}
	return object{"gatewayClassName": "sluice", "listeners": listeners}
}

func listenerSpec(l model.Listener) object {
	from := "All"
	if l.Private {
		from = "Same"
	}
	spec := object{
		"name": l.Name, "port": portOf(l.TLS), "protocol": "HTTP",
		"allowedRoutes": object{"namespaces": object{"from": from}},
	}
	if l.Hostname != "" {
		spec["hostname"] = l.Hostname
	}
	if l.TLS {
		secret := object{"group": "", "kind": "Secret", "name": "certificate"}
		if l.Broken {
			secret["name"] = "missing"
		}
		spec["protocol"] = "HTTPS"
		spec["tls"] = object{"mode": "Terminate", "certificateRefs": []object{secret}}
	}
	return spec
}

func references(refs []model.Ref) (list []object) {
	for _, r := range refs {
		ref := object{"group": gatewayGroup, "kind": r.Kind, "name": r.Name}
		if r.Namespace != "" {
			ref["namespace"] = r.Namespace
		}
		if r.Section != "" {
			ref["sectionName"] = r.Section
		}
		list = append(list, ref)
	}
	return list
}

func routeSpec(o model.Object) object {
	var rules []object
	for _, rule := range o.Rules {
		namespace, name, _ := strings.Cut(rule.Backend, "/")
		spec := object{"name": rule.Name, "backendRefs": []object{
			{"group": "", "kind": "Service", "namespace": namespace, "name": name, "port": 80, "weight": 1},
		}}
		if o.Kind == model.HTTPRoute {
			spec["matches"] = []object{matchSpec(rule)}
		}
		rules = append(rules, spec)
	}
	return object{"parentRefs": references(o.Parents), "hostnames": o.Hostnames, "rules": rules}
}

func matchSpec(rule model.Rule) object {
	match := object{"path": object{"type": "Exact", "value": rule.Path}}
	if prefix, ok := strings.CutSuffix(cmp.Or(rule.Path, "/*"), "/*"); ok {
		match["path"] = object{"type": "PathPrefix", "value": cmp.Or(prefix, "/")}
	}
	if rule.Method != "" {
		match["method"] = rule.Method
	}
	if rule.Beta {
		match["headers"] = []object{{"type": "Exact", "name": "X-Beta", "value": "1"}}
	}
	return match
}

func policySpec(o model.Object) object {
	spec := object{"targetRefs": references(o.Targets)}
	if o.Defaults != nil {
		maps.Copy(spec, asObject(o.Defaults))
	}
	if o.Overrides != nil {
		spec["overrides"] = o.Overrides
	}
	if o.Misspelt {
		spec["requires"] = write
	}
	return spec
}

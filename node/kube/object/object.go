// Package object has the objects of Kubernetes that sluice reads, with only the fields that it reads, and a store for
// them. The API server has validated them and filled in their defaults. Nothing changes an object after it was decoded.
package object

import (
	"cmp"
	"strings"
)

// The API groups.
const (
	GatewayGroup = "gateway.networking.k8s.io"
	SluiceGroup  = "sluice.dev"
)

// Kind is a kind of object.
type Kind struct {
	Name     string
	api      string // path of its group and version
	resource string
	Query    string // selects the objects that matter; "": all
	New      func() Object
}

// Kinds are the kinds that sluice watches: those below, and the policies. It is complete when the package has been
// initialised.
var Kinds []*Kind

// watch declares a kind whose objects have the type T, and adds it to [Kinds].
func watch[T any, P interface {
	*T
	Object
}](name, api, resource, query string) *Kind {
	k := &Kind{Name: name, api: api, resource: resource, Query: query, New: func() Object { return P(new(T)) }}
	Kinds = append(Kinds, k)
	return k
}

const coreAPI, gatewayAPI = "/api/v1", "/apis/" + GatewayGroup + "/v1"

// The kinds that are not policies.
var (
	Namespaces      = watch[Namespace]("Namespace", coreAPI, "namespaces", "")
	Services        = watch[Service]("Service", coreAPI, "services", "")
	Secrets         = watch[Secret]("Secret", coreAPI, "secrets", "fieldSelector=type%3Dkubernetes.io%2Ftls")
	ConfigMaps      = watch[ConfigMap]("ConfigMap", coreAPI, "configmaps", "")
	EndpointSlices  = watch[EndpointSlice]("EndpointSlice", "/apis/discovery.k8s.io/v1", "endpointslices", "")
	GatewayClasses  = watch[GatewayClass]("GatewayClass", gatewayAPI, "gatewayclasses", "")
	Gateways        = watch[Gateway]("Gateway", gatewayAPI, "gateways", "")
	ListenerSets    = watch[ListenerSet]("ListenerSet", gatewayAPI, "listenersets", "")
	HTTPRoutes      = watch[Route]("HTTPRoute", gatewayAPI, "httproutes", "")
	GRPCRoutes      = watch[Route]("GRPCRoute", gatewayAPI, "grpcroutes", "")
	ReferenceGrants = watch[ReferenceGrant]("ReferenceGrant", gatewayAPI+"beta1", "referencegrants", "")
)

// PathIn returns the path of the objects of a namespace, or of all if that is "".
func (k *Kind) PathIn(namespace string) string {
	if namespace == "" {
		return k.api + "/" + k.resource
	}
	return k.api + "/namespaces/" + namespace + "/" + k.resource
}

// IsCustom reports whether the kind comes from a CustomResourceDefinition. All of these can change the routes; an
// object of another kind matters only while one of these refers to it.
func (k *Kind) IsCustom() bool { return k.api != coreAPI && k != EndpointSlices }

// Key identifies an object.
type Key struct {
	Kind            *Kind
	Namespace, Name string
}

// Path returns the object's path in the API server.
func (k Key) Path() string { return k.Kind.PathIn(k.Namespace) + "/" + k.Name }

func (k Key) String() string {
	return k.Kind.Name + " " + strings.TrimPrefix(k.Namespace+"/"+k.Name, "/")
}

// CompareNames orders keys by the text NAMESPACE/NAME, in which shop-eu/a comes before shop/a.
func (k Key) CompareNames(other Key) int {
	if k.Namespace == other.Namespace {
		return strings.Compare(k.Name, other.Name)
	}
	return strings.Compare(k.Namespace+"/", other.Namespace+"/")
}

// Object is an object of one of the [Kinds].
type Object interface{ Metadata() *Meta }

// Meta is what all objects have.
type Meta struct {
	Name            string            `json:"name"`
	Namespace       string            `json:"namespace,omitempty"`
	UID             string            `json:"uid,omitempty"`
	ResourceVersion string            `json:"resourceVersion,omitempty"`
	Generation      int64             `json:"generation,omitempty"`
	Created         string            `json:"creationTimestamp,omitempty"` // RFC 3339 in UTC, so texts compare as times
	Labels          map[string]string `json:"labels,omitempty"`

	// Unread says why sluice has nothing of the object but its name and version. The API server has no such field.
	Unread string `json:"unread,omitempty"`
}

// Metadata implements [Object].
func (m *Meta) Metadata() *Meta { return m }

// Key returns the key of the object, which is of kind k.
func (m *Meta) Key(k *Kind) Key { return Key{k, m.Namespace, m.Name} }

// OwnerLabel marks the Services that sluice may change and delete.
const OwnerLabel = "sluice.dev/controller"

// Trim drops from an object that was just decoded the maps that sluice does not read. Even the smallest one needs more
// memory than most fields together.
func Trim(o Object) {
	switch o := o.(type) {
	case *Namespace:
	case *EndpointSlice:
		if len(o.Labels) > 1 {
			o.Labels = map[string]string{serviceLabel: o.Labels[serviceLabel]}
		}
	case *Service:
		o.Spec.Selector = nil
		if o.Labels[OwnerLabel] == "" {
			o.Labels = nil
		}
	default:
		o.Metadata().Labels = nil
	}
}

// ByAge orders objects as the Gateway API resolves conflicts: the older one first, then by NAMESPACE/NAME.
func ByAge[T Object](a, b T) int {
	x, y := a.Metadata(), b.Metadata()
	return cmp.Or(cmp.Compare(x.Created, y.Created), x.Key(nil).CompareNames(y.Key(nil)))
}

// Condition is one aspect of an object's status.
type Condition struct {
	Type               string `json:"type"`
	Status             string `json:"status"`
	Reason             string `json:"reason"`
	Message            string `json:"message"`
	ObservedGeneration int64  `json:"observedGeneration,omitempty"`
	LastTransitionTime string `json:"lastTransitionTime"`
}

// Ref refers to an object, or to a part of one. The API server fills in the defaults of group and kind. The group is a
// pointer because "" is the core group, which must not be lost from the status that another controller wrote.
type Ref struct {
	Group       *string `json:"group,omitempty"`
	Kind        string  `json:"kind,omitempty"`
	Namespace   string  `json:"namespace,omitempty"`
	Name        string  `json:"name"`
	SectionName string  `json:"sectionName,omitempty"`
	Port        int     `json:"port,omitempty"`
}

// Is reports whether r refers to an object of kind k.
func (r *Ref) Is(k *Kind) bool {
	group := ""
	if k.IsCustom() {
		group = GatewayGroup
	}
	return r.Kind == k.Name && (r.Group == nil || *r.Group == group)
}

// GroupKind returns the kind with its group, such as Bucket.example.com.
func (r *Ref) GroupKind() string {
	if r.Group == nil || *r.Group == "" {
		return r.Kind
	}
	return r.Kind + "." + *r.Group
}

// Key returns the key of the object of kind k to which r refers from a namespace.
func (r *Ref) Key(k *Kind, from string) Key { return Key{k, cmp.Or(r.Namespace, from), r.Name} }

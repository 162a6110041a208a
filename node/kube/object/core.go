package object

import (
	"encoding/json"
	"slices"
)

// Namespace matters for its labels.
type Namespace struct {
	Meta `json:"metadata"`
}

// Secret is one of the type kubernetes.io/tls.
type Secret struct {
	Meta `json:"metadata"`
	Data struct {
		Cert []byte `json:"tls.crt"`
		Key  []byte `json:"tls.key"`
		CA   []byte `json:"ca.crt,omitempty"`
	} `json:"data"`
}

// ConfigMap matters for its CAs.
type ConfigMap struct {
	Meta `json:"metadata"`
	Data struct {
		CA string `json:"ca.crt,omitempty"`
	} `json:"data"`
}

// Service is a backend, or the way to a Gateway.
type Service struct {
	Meta   `json:"metadata"`
	Spec   ServiceSpec `json:"spec"`
	Status struct {
		LoadBalancer struct {
			Ingress []struct {
				IP       string `json:"ip,omitempty"`
				Hostname string `json:"hostname,omitempty"`
			} `json:"ingress,omitempty"`
		} `json:"loadBalancer"`
	} `json:"status"`
}

// ServiceSpec is also what sluice writes.
type ServiceSpec struct {
	Type                  string            `json:"type,omitempty"`
	Selector              map[string]string `json:"selector,omitempty"`
	Ports                 []ServicePort     `json:"ports,omitempty"`
	ClusterIP             string            `json:"clusterIP,omitempty"`
	IPFamilies            []string          `json:"ipFamilies,omitempty"`
	LoadBalancerIP        string            `json:"loadBalancerIP,omitempty"`
	ExternalTrafficPolicy string            `json:"externalTrafficPolicy,omitempty"`

	ClusterIPs               []string `json:"clusterIPs,omitempty"`
	IPFamilyPolicy           string   `json:"ipFamilyPolicy,omitempty"`
	LoadBalancerClass        string   `json:"loadBalancerClass,omitempty"`
	LoadBalancerSourceRanges []string `json:"loadBalancerSourceRanges,omitempty"`
}

// ServicePort is a port of a Service or of an EndpointSlice.
type ServicePort struct {
	Name        string     `json:"name,omitempty"`
	Protocol    string     `json:"protocol,omitempty"`
	AppProtocol string     `json:"appProtocol,omitempty"`
	Port        int        `json:"port"`
	TargetPort  PortNumber `json:"targetPort,omitempty"`
}

// PortNumber is a port, or 0 if the object has its name.
type PortNumber int

// UnmarshalJSON implements [json.Unmarshaler].
func (p *PortNumber) UnmarshalJSON(text []byte) error {
	if text[0] == '"' {
		return nil
	}
	return json.Unmarshal(text, (*int)(p))
}

// EndpointSlice has some of the pods of a Service.
type EndpointSlice struct {
	Meta        `json:"metadata"`
	AddressType string        `json:"addressType"`
	Ports       []ServicePort `json:"ports"`
	Endpoints   []struct {
		Addresses  []string `json:"addresses"`
		Conditions struct {
			Ready       *bool `json:"ready,omitempty"`   // nil: true
			Serving     *bool `json:"serving,omitempty"` // nil: true
			Terminating bool  `json:"terminating,omitempty"`
		} `json:"conditions"`
	} `json:"endpoints"`
}

const serviceLabel = "kubernetes.io/service-name"

// Service returns the key of the slice's Service.
func (s *EndpointSlice) Service() Key {
	return Key{Services, s.Namespace, s.Labels[serviceLabel]}
}

// Selector selects objects by their labels.
type Selector struct {
	MatchLabels      map[string]string `json:"matchLabels,omitempty"`
	MatchExpressions []struct {
		Key      string   `json:"key"`
		Operator string   `json:"operator"`
		Values   []string `json:"values,omitempty"`
	} `json:"matchExpressions,omitempty"`
}

// Matches reports whether labels meet all conditions. A nil selector and an unknown operator match nothing.
func (s *Selector) Matches(labels map[string]string) bool {
	if s == nil {
		return false
	}
	for name, want := range s.MatchLabels {
		if value, ok := labels[name]; !ok || value != want {
			return false
		}
	}
	for _, e := range s.MatchExpressions {
		value, exists := labels[e.Key]
		in := exists && slices.Contains(e.Values, value)
		switch {
		case e.Operator == "In" && in, e.Operator == "NotIn" && !in:
		case e.Operator == "Exists" && exists, e.Operator == "DoesNotExist" && !exists:
		default:
			return false
		}
	}
	return true
}

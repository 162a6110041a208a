package object

import "encoding/json"

const sluiceAPI = "/apis/" + SluiceGroup + "/v1alpha1"

// The kinds of policies. Each is watched, stored and given a status because it is declared here.
var (
	BackendTLSPolicies = watch[BackendTLSPolicy]("BackendTLSPolicy", gatewayAPI, "backendtlspolicies", "")
	RoutePolicies      = watch[RoutePolicy]("RoutePolicy", sluiceAPI, "routepolicies", "")
)

// Policy is an object that attaches to others, and has a status for each of them (GEP-713). Its type embeds
// [PolicyStatus].
type Policy interface {
	Object
	AncestorStatuses() []ParentStatus
}

// PolicyStatus is the status of a policy.
type PolicyStatus struct {
	Ancestors []ParentStatus `json:"ancestors"`
}

// AncestorStatuses implements [Policy].
func (s *PolicyStatus) AncestorStatuses() []ParentStatus { return s.Ancestors }

// BackendTLSPolicy says how the pods of a Service are verified.
type BackendTLSPolicy struct {
	Meta `json:"metadata"`
	Spec struct {
		TargetRefs []Ref `json:"targetRefs"`
		Validation struct {
			CACertificateRefs       []Ref  `json:"caCertificateRefs,omitempty"`
			WellKnownCACertificates string `json:"wellKnownCACertificates,omitempty"`
			Hostname                string `json:"hostname"`
			SubjectAltNames         []struct {
				Hostname string `json:"hostname,omitempty"`
				URI      string `json:"uri,omitempty"`
			} `json:"subjectAltNames,omitempty"`
		} `json:"validation"`
	} `json:"spec"`
	PolicyStatus `json:"status"`
}

// RoutePolicy gives routes the settings that only sluice has. Its spec has targetRefs and keys of a route, also
// below defaults and overrides.
type RoutePolicy struct {
	Meta         `json:"metadata"`
	Spec         map[string]json.RawMessage `json:"spec"`
	PolicyStatus `json:"status"`
}

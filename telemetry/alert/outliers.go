package alert

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// outliers are the upstreams with the most errors, and the senders with the most findings, by the kind of their
// signal. The worst come first.
type outliers map[string][]Signal

// leastRejected is how many rejected credentials make an outlier. A customer with a revoked key has one on each node.
const leastRejected = 5

func newOutliers(signals []Signal) *outliers {
	c := outliers{}
	for _, s := range signals {
		isSlip := (s.Kind == NetworkGuesses || s.Kind == AgentGuesses) && s.Value < leastRejected
		if s.Value > 0 && !isSlip {
			c[s.Kind] = append(c[s.Kind], s)
		}
	}
	for _, list := range c {
		slices.SortStableFunc(list, func(a, b Signal) int { return cmp.Compare(b.Value, a.Value) })
	}
	return &c
}

// worst names up to n of a kind by their label, without those that have less than a tenth of the first.
func (o *outliers) worst(kind, label, format string, n int) string {
	var names []string
	for _, s := range (*o)[kind] {
		if len(names) < n && s.Value >= (*o)[kind][0].Value/10 {
			names = append(names, fmt.Sprintf(format+" (%.0f)", s.Labels[label], s.Value))
		}
	}
	return strings.Join(names, ", ")
}

// of describes the outliers that belong to an alert; "" when there are none.
func (o *outliers) of(a *Alert, services map[string]string) string {
	if o == nil {
		return ""
	}
	var parts []string
	switch a.Kind {
	case ErrorRate, ErrorRise:
		service := serviceOf(a, services)
		for _, s := range (*o)[UpstreamErrors] {
			if service == "" || s.Labels["service"] == service {
				parts = append(parts, fmt.Sprintf("upstream %s failed %.0f times within a minute", s.Labels["upstream"], s.Value))
				break
			}
		}
	case AuthFailures, AuthRise, Attacks, Bans:
		if who := o.worst(AddressAttacks, "address", "%s", 3); who != "" && (a.Kind == Attacks || a.Kind == Bans) {
			parts = append(parts, "firewall findings come from "+who)
		}
		if who := o.worst(NetworkGuesses, "network", "%s", 5); who != "" {
			parts = append(parts, "rejected credentials come from "+who)
		}
		if who := o.worst(AgentGuesses, "agent", "%q", 2); who != "" {
			parts = append(parts, "their user agents are "+who)
		}
	}
	return strings.Join(parts, "; ")
}

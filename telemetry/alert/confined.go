package alert

import (
	"maps"
	"slices"
	"time"

	"sluice/telemetry/series"
)

const (
	// nearlyAll is the share of a service's 5xx from which a fault may be one tenant's alone.
	nearlyAll = 0.9
	// strayErrors is the highest error rate that the other callers of an operation may have then.
	strayErrors = 0.05
	// pooledTenants is the name of the series that has all tenants without their own.
	pooledTenants = "other"
)

// confinement tells whether an operation fails for one tenant alone. It serves one evaluation.
type confinement struct {
	measured *Measurements
	services map[string]string // by route
	counted  map[tenantScope]tenantPart
}

type tenantScope struct {
	report          *series.Report
	service, tenant string
}

// tenantPart counts the requests of a tenant to a service, and the 5xx of all its other callers.
type tenantPart struct{ failed, succeeded, othersFailed float64 }

func newConfinement(m *Measurements, services map[string]string) *confinement {
	return &confinement{measured: m, services: services, counted: map[tenantScope]tenantPart{}}
}

// toTenant reports whether the 5xx behind an operation's alert are confined to the tenant of another alert.
func (c *confinement) toTenant(ofTenant, ofOperation *Alert) bool {
	report, operation := c.trafficOf(ofOperation)
	failed := float64(operation.Classes[series.Class5xx])
	if failed == 0 || ofOperation.State == Recovering {
		return ofOperation.Cause != "" // the end of a fault must not send the alerts that were held back
	}
	tenant := ofTenant.Labels["tenant"]
	part := c.partOf(tenantScope{report, ofOperation.Labels["service"], tenant})
	if tenant == pooledTenants || part.failed < nearlyAll*(part.failed+part.othersFailed) {
		return false
	}
	// A large tenant also has nearly all 5xx of a fault that hits all. No series has a tenant's operations, so assume
	// that all 5xx of the others were at this operation, and that the tenant's successes are spread like its 5xx.
	requests := float64(operation.Requests())
	tenantSucceeded := part.succeeded * min(1, failed/part.failed)
	othersSucceeded := max(0, requests-failed-tenantSucceeded)
	tolerated := min(strayErrors, failed/requests/2)
	return part.othersFailed <= tolerated*(part.othersFailed+othersSucceeded)
}

// trafficOf returns the report that an operation's alert has measured, and the operation's requests in it.
func (c *confinement) trafficOf(a *Alert) (*series.Report, *series.Point) {
	key := series.Key{Kind: series.Operation, Name: series.Joined(a.Labels["service"], a.Labels["operation"])}
	for _, period := range slices.Sorted(maps.Keys(c.measured.Reports)) {
		if report := c.measured.Reports[period]; report != nil && period >= time.Duration(a.Seconds)*time.Second {
			if p := report.Series[key]; p != nil {
				return report, p
			}
		}
	}
	return nil, &noTraffic
}

func (c *confinement) partOf(s tenantScope) tenantPart {
	part, ok := c.counted[s]
	if ok {
		return part
	}
	var ofTenants, ofOperations float64 // the first lacks anonymous callers, and the second undocumented paths
	for k, p := range s.report.Series {
		owner, route := series.Parts(k.Name)
		failed := float64(p.Classes[series.Class5xx])
		switch {
		case k.Kind == series.Operation && owner == s.service:
			ofOperations += failed
		case k.Kind == series.TenantRoute && c.services[route] == s.service:
			ofTenants += failed
			if owner == s.tenant {
				part.failed += failed
				part.succeeded += float64(p.Requests()) - failed
			}
		}
	}
	part.othersFailed = max(ofTenants, ofOperations) - part.failed
	c.counted[s] = part
	return part
}

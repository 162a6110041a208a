package openapi

import "testing"

func TestHealthChecksAreToldFromData(t *testing.T) {
	for path, want := range map[string]bool{
		"/health": true, "/healthz": true, "/api/v1/utils/health-check/": true, "/actuator/health": true,
		"/health/ready": true, "/readiness": true, "/ping": true, "/api/v2/status": true, "/_health": true,

		"/patients/{id}/health": false, "/health/records": false, "/healthcare": false, "/orders/status": false,
		"/streams/live": false, "/": false,
	} {
		if got := healthPath.MatchString(path); got != want {
			t.Errorf("%s: a health check is %t, want %t", path, got, want)
		}
	}
}

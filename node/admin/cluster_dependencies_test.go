package admin

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"sluice/node/admin/clusterapi"
	"sluice/telemetry/alert"
)

func (oneNode) Dependencies(context.Context) clusterapi.Dependencies {
	return clusterapi.Dependencies{
		Database:     &clusterapi.Dependency{Engine: "sqlite"},
		Certificates: []clusterapi.Certificate{{Name: "api.acme.example", NotAfter: time.Unix(1_800_000_000, 0).UTC()}},
		Disks:        []clusterapi.Disk{{Node: "gw-1", Path: "/data", Used: .5}},
	}
}

func (*fakeAlerts) Receivers() []alert.ReceiverStatus {
	last := alert.Delivered{Rule: "redis", Time: time.Unix(1_800_000_000, 0).UTC(), Summary: "s", Error: "e"}
	return []alert.ReceiverStatus{{Name: "webhook-1", Deliveries: []alert.Delivered{last}}}
}

func TestDependenciesAndReceiversAreListed(t *testing.T) {
	s, _ := newServer(t, new(bool))
	for path, want := range map[string]string{"/api/v1/cluster/dependencies": `"not_after": "2027-01-15T08:00:00Z"`, "/api/v1/alerts/receivers": `"rule": "redis"`} {
		if w := ask(t, s, "GET", path, asViewer); w.Code != 200 || !strings.Contains(w.Body.String(), want) {
			t.Errorf("%s: %d %s", path, w.Code, w.Body)
		}
	}
}

func (oneNode) LiftLosses() (time.Time, error) {
	return time.Time{}, errors.New("this node is in no cluster")
}

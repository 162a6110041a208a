package admin

import (
	"context"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"sluice/conf"
	"sluice/telemetry/alert"
)

// fakeAlerts is a cluster with one alert, in memory.
type fakeAlerts struct{ silences []alert.Silence }

func (*fakeAlerts) List() []alert.View {
	at := time.Date(2026, 11, 26, 3, 0, 0, 0, time.UTC)
	a := alert.Alert{ID: "01", Rule: "disk", Kind: alert.Disk, Severity: "page", Labels: map[string]string{"node": "gw-1", "path": "/"}, State: alert.Firing, Value: .95, Since: at, Fired: at, Seen: at}
	over := a
	over.ID, over.State, over.Ended = "02", alert.Resolved, at
	return []alert.View{{Alert: a, Condition: "> 90% for 5s", Summary: a.Summary()}, {Alert: over, Summary: over.Summary()}}
}

func (*fakeAlerts) Rules() []alert.Rule {
	return []alert.Rule{{AlertRule: conf.AlertRule{Name: "disk", Kind: "disk", Text: "> 90% for 5s", Severity: "page"}, Source: "file"}}
}

func (a *fakeAlerts) Silences() []alert.Silence { return a.silences }

func (a *fakeAlerts) Silence(s *alert.Silence) error {
	if s.Labels["node"] == "long" {
		return alert.ErrTooLong
	}
	a.silences = append(a.silences, *s)
	return nil
}

func (a *fakeAlerts) EndSilence(id string) (bool, error) {
	if len(a.silences) == 0 || a.silences[0].ID != id {
		return false, nil
	}
	a.silences = nil
	return true, nil
}

func (*fakeAlerts) Test(context.Context) []alert.Delivery {
	return []alert.Delivery{{Receiver: "ops"}, {Receiver: "mail", Error: "returned 500"}}
}

func TestAlertsAreListedAndSilenced(t *testing.T) {
	s, _ := newServer(t, new(bool))
	token := "Bearer oidc-operator"
	for path, want := range map[string]string{
		"/api/v1/alerts": `"rule": "disk"`,
		"/api/v1/alerts?state=active&sort=-since": `"summary": "the disk of / on gw-1 is 95% full"`,
		"/api/v1/alerts/rules":                    `"source": "file"`,
	} {
		if w := ask(t, s, "GET", path, token); w.Code != 200 || !strings.Contains(w.Body.String(), want) {
			t.Errorf("%s: %d %s", path, w.Code, w.Body)
		}
	}
	for path, want := range map[string]int{"/api/v1/alerts?state=pending": 0, "/api/v1/alerts?state=active": 1, "/api/v1/alerts?rule=disk": 2, "/api/v1/alerts?rule=x": 0} {
		var list struct{ Items []any }
		if err := json.Unmarshal(ask(t, s, "GET", path, token).Body.Bytes(), &list); err != nil || len(list.Items) != want {
			t.Errorf("%s: %d items, %v, want %d", path, len(list.Items), err, want)
		}
	}
	if w := send(t, s, "POST", "/api/v1/alerts:test", token, ""); w.Code != 200 || !strings.Contains(w.Body.String(), "returned 500") {
		t.Errorf("test: %d %s", w.Code, w.Body)
	}

	for body, want := range map[string]int{
		`{"rule":"disk","for":"1h","reason":"known"}`:                  201,
		`{"labels":{"node":"gw-1"},"for":"1h","reason":"known"}`:       201,
		`{"for":"1h","reason":"known"}`:                                422,
		`{"rule":"disk","reason":"known"}`:                             422,
		`{"rule":"disk","for":"31d","reason":"known"}`:                 422,
		`{"rule":"gone","for":"1h","reason":"known"}`:                  422,
		`{"rule":"disk","for":"1h"}`:                                   422,
		`{"labels":{"node":"long"},"for":"1h","reason":"x"}`:           422,
		`{"labels":{"color":"red"},"for":"1h","reason":"no such one"}`: 422,
	} {
		if w := send(t, s, "POST", "/api/v1/silences", token, body); w.Code != want {
			t.Errorf("%s: %d %s, want %d", body, w.Code, w.Body, want)
		}
	}
	if w := send(t, s, "POST", "/api/v1/silences", "Bearer oidc-viewer", `{"rule":"disk","for":"1h","reason":"x"}`); w.Code != 403 {
		t.Errorf("a viewer silences: %d", w.Code)
	}
	silences := s.alerts.Alerts.Silences()
	if len(silences) != 2 || silences[0].By != "the operator" {
		t.Fatalf("silences: %+v", silences)
	}
	if w := ask(t, s, "GET", "/api/v1/silences", token); !strings.Contains(w.Body.String(), silences[0].ID) {
		t.Errorf("silences: %s", w.Body)
	}
	path := "/api/v1/silences/" + silences[0].ID
	if w := ask(t, s, "DELETE", path+"?reason=over", token); w.Code != 204 {
		t.Errorf("end: %d %s", w.Code, w.Body)
	}
	if w := ask(t, s, "DELETE", path, token); w.Code != 404 {
		t.Errorf("end again: %d", w.Code)
	}
}

func TestASilenceTakesAllLabelsOfAnAlert(t *testing.T) {
	s, _ := newServer(t, new(bool))
	for _, labels := range []string{
		`{"service":"shop","operation":"GET /items/{id}"}`, `{"tenant":"acme","limit":"tokens","budget":"100 USD"}`,
		`{"domain":"a.example"}`, `{"what":"redis"}`, `{"bypass":"all"}`, `{"version":"0.11.0"}`,
		`{"node":"gw-1","log":"access"}`, `{"name":"a.example","intermediate":"R3"}`, `{"export":"stripe","reason":"down"}`,
		`{"banned":"no","target":"subject=` + strings.Repeat("x", 180) + `"}`,
	} {
		expect(t, send(t, s, "POST", "/api/v1/silences", asOperator, `{"for":"1h","reason":"r","labels":`+labels+`}`), 201)
	}
}

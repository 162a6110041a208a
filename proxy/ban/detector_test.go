package ban

import (
	"testing"

	"sluice/proxy/caller"
	"sluice/proxy/inbound"
	"sluice/proxy/response"
	"sluice/telemetry"
	"sluice/waf/detector"
)

// What the firewall calls an attack counts as one, whether it is rejected or only detected. A request that a ban
// rejects does not count again.
func TestDetectorSignalsOfARequest(t *testing.T) {
	for _, c := range []struct {
		rec  telemetry.Record
		want detector.Signal
	}{
		{telemetry.Record{Status: 403, Origin: "blocked", WAF: &telemetry.WAFRecord{Attack: true}}, detector.Attack},
		{telemetry.Record{Status: 200, Origin: "upstream", WAF: &telemetry.WAFRecord{Attack: true}}, detector.Attack},
		{telemetry.Record{Status: 401, Origin: "upstream", WAF: &telemetry.WAFRecord{Attack: true}}, detector.Attack | detector.AuthFailure | detector.Refused},
		{telemetry.Record{Status: 200, Origin: "upstream", WAF: &telemetry.WAFRecord{}}, 0},
		{telemetry.Record{Status: 403, Origin: "blocked"}, 0},
		{telemetry.Record{Status: 404, Origin: "upstream"}, detector.Refused},
		{telemetry.Record{Status: 400, Origin: "bad-request"}, detector.Malformed},
		{telemetry.Record{Status: 400, Origin: "upstream"}, 0},
	} {
		check := &Check{record: &c.rec, head: new(inbound.Head), caller: new(caller.Identification)}
		var o detector.Observation
		o.Signals, _ = check.signals(nil)
		AddVerdict(&o, &c.rec)
		if o.Signals != c.want {
			t.Errorf("%+v: got %b, want %b", c.rec, o.Signals, c.want)
		}
	}
}

func TestOnlyARealLoginShowsThatALoginWorks(t *testing.T) {
	rules := rulesOf(t, "{}")
	for _, c := range []struct {
		method, path, body string
		status             int
		signals            detector.Signal
		want               detector.Attempt
	}{
		{"POST", "/token", "grant_type=password", 200, 0, detector.AttemptAccepted},
		{"POST", "/login", "", 303, 0, detector.AttemptAccepted},
		{"POST", "/login", "", 200, detector.AuthFailure, detector.AttemptFailed},
		{"POST", "/items", "", 401, detector.AuthFailure, 0},
		{"POST", "/token", "grant_type=refresh_token", 200, 0, 0},
		{"POST", "/login/", "", 307, 0, 0},
		{"GET", "/login", "", 200, 0, 0},
	} {
		check := checkOf(rules, "192.0.2.1")
		check.head.HTTP.Method, check.head.Path = c.method, c.path
		check.record.Method, check.record.Status = c.method, c.status
		check.record.Origin = response.FromUpstream
		check.tokenRequest = &copiedBody{copied: []byte(c.body)}
		if got := check.attempt(c.signals); got != c.want {
			t.Errorf("%+v: %d", c, got)
		}
	}
}

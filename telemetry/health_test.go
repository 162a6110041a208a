package telemetry

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestReadinessNamesWhatIsMissing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // the clock starts at midnight of 1 January 2000, UTC
		var h Health
		check := func(wantStatus int, want string, since int) {
			t.Helper()
			status, body := h.Readyz()
			if status != wantStatus || string(body) != want+"\n" {
				t.Errorf("got %d %swant %d %s", status, body, wantStatus, want)
			}
			if at := time.Date(2000, 1, 1, 0, 0, since, 0, time.UTC); since > 0 && !h.Since().Equal(at) {
				t.Errorf("since %v, want %v", h.Since(), at)
			}
			time.Sleep(time.Second)
		}
		check(200, `{"ready":true}`, 0)
		h.Set("listeners", errors.New("not listening yet"))
		h.Set("keys", nil)
		check(503, `{"ready":false,"reasons":[{"name":"listeners","reason":"not listening yet","since":"2000-01-01T00:00:01Z"}]}`, 1)
		h.Set("config", errors.New(`no "configuration"`))
		h.Set("listeners", errors.New("not listening"))
		check(503, `{"ready":false,"reasons":[{"name":"config","reason":"no \"configuration\"","since":"2000-01-01T00:00:02Z"},`+
			`{"name":"listeners","reason":"not listening","since":"2000-01-01T00:00:01Z"}]}`, 1)
		h.Set("config", nil)
		h.Set("listeners", nil)
		h.Degrade("redis", errors.New("OOM"))
		check(200, `{"ready":true,"degraded":[{"name":"redis","reason":"OOM","since":"2000-01-01T00:00:03Z"}]}`, 3)
		h.Degrade("redis", nil)
		check(200, `{"ready":true}`, 3)
	})
}

func TestHealthDoesNotDependOnReadiness(t *testing.T) {
	var h Health
	h.Set("draining", errors.New("stopping"))
	if status, _ := h.Healthz(); status != 200 {
		t.Errorf("status %d: a draining node would be killed", status)
	}
}

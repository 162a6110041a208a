package selfservice

import (
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"sluice/internal/must"
	"sluice/node/admin/api"
	"sluice/node/admin/usageapi"
	"sluice/telemetry"
	"sluice/tenant/store"
)

func TestEachKindOfRejectionHasItsAdvice(t *testing.T) {
	codes := must.Get(os.ReadFile("../../../proxy/reject/code.go"))
	kinds := regexp.MustCompile(`newCode\("([a-z-]+)", 4`).FindAllSubmatch(codes, -1)
	if len(kinds) < 20 {
		t.Fatalf("only %d kinds of rejections are found", len(kinds))
	}
	for _, kind := range kinds {
		if adviceByOrigin[string(kind[1])].Action == "" {
			t.Errorf("customers get no advice for %s", kind[1])
		}
	}
}

func TestAdviceFollowsTheKindAndThePresentState(t *testing.T) {
	renews := time.Now().Add(time.Hour).Round(time.Second)
	spent := usageapi.Usage{Policy: "monthly", Limit: 10, Reset: renews}
	credits := usageapi.Usage{Policy: "monthly-credits", Of: "monthly", Reserve: "credits", Limit: 5, Remaining: 3}
	rejected := loggedRequest{Status: 429, Origin: quotaExceeded, Limit: "monthly"}
	with := func(change func(*loggedRequest)) loggedRequest {
		line := rejected
		change(&line)
		return line
	}
	for _, c := range []struct {
		line    loggedRequest
		limits  []usageapi.Usage
		want    string
		retryAt time.Time
	}{
		{rejected, []usageapi.Usage{spent}, "Wait as long", renews},
		{rejected, []usageapi.Usage{{Policy: "monthly", Limit: 20, Remaining: 10, Reset: renews}}, "has room now", time.Time{}},
		{rejected, []usageapi.Usage{spent, credits}, "has room now", time.Time{}},
		{rejected, []usageapi.Usage{spent, {Policy: "other", Remaining: 9}}, "Wait as long", renews},
		{rejected, []usageapi.Usage{{Policy: "monthly", Reset: renews}}, "Buy credits", time.Time{}},
		{with(func(l *loggedRequest) { l.LimitSize = 10 }), []usageapi.Usage{{Policy: "monthly"}}, "was used up", time.Time{}},
		{with(func(l *loggedRequest) { l.Cost = 5 }), []usageapi.Usage{spent, credits}, "Wait as long", renews},
		{with(func(l *loggedRequest) { l.Limit = "monthly-overage" }), []usageapi.Usage{spent}, "“monthly” was used up", renews},
		{with(func(l *loggedRequest) { l.Cause = telemetry.BurstRefused }), []usageapi.Usage{spent}, "at this speed", time.Time{}},
		{with(func(l *loggedRequest) { l.Limit = "key" }), nil, "own limit was used up", time.Time{}},
		{with(func(l *loggedRequest) { l.Limit = "key" }), nil, askSupport, time.Time{}}, // its keys would share its limit
		{with(func(l *loggedRequest) { l.Limit, l.Maker = "key", "maker" }), nil, "the key that made it (maker)", time.Time{}},
		{with(func(l *loggedRequest) { l.Origin = "upstream" }), nil, "No limit of your tier", time.Time{}},
	} {
		call := &api.Call{Customer: &api.Customer{KeyID: "maker"}}
		r := ownLines{Call: call, limits: func() []usageapi.Usage { return c.limits }}.ownRequestOf(&c.line, nil)
		if said := r.Happened + " " + r.Action; !strings.Contains(said, c.want) || !r.RetryAt.Equal(c.retryAt) {
			t.Errorf("%+v with %+v: %q, retry at %v; want %q, %v", c.line, c.limits, said, r.RetryAt, c.want, c.retryAt)
		}
	}
	for expires, want := range map[time.Duration]string{-time.Hour: "Create a new key", time.Hour: "has been extended"} {
		if a := adviceForExpiredKey(&store.Key{Expires: time.Now().Add(expires)}, time.Now()); !strings.Contains(a.Action, want) {
			t.Errorf("a key that expires in %v: %q, want %q", expires, a.Action, want)
		}
	}
}

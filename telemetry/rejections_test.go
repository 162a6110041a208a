package telemetry

import (
	"fmt"
	"testing"
)

func TestPlacesOfRejectionsGoByRejectionsAlone(t *testing.T) {
	c := newCrowded(1, 20) // five places
	want := func(tenant string, n float64) {
		t.Helper()
		if got := scrapeText(t, c.Metrics)[fmt.Sprintf("sluice_tenant_rejections_total{tenant=%q}", tenant)]; got != n {
			t.Errorf("%s has %v rejections, want %v", tenant, got, n)
		}
	}
	for i, tenant := range []string{"a", "b", "c", "d", "e"} {
		c.send(tenant, 429, i+1)
	}
	want("a", 1)

	c.send("a", 200, 1000)
	c.send("late", 429, 30)
	c.pass(reviewSec)
	c.send("late", 429, 7)
	want("other", 30)
	want("late", 7)
	want("a", 0)
	want("b", 2)

	c.pass(reviewSec)
	c.now += tenantIdleSec
	c.pass(reviewSec)
	c.send("next", 429, 1)
	want("b", 0)
	want("next", 1)
}

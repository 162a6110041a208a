package hits

import (
	"fmt"
	"reflect"
	"testing"
	"time"
)

func user(tenant string, n int) Source {
	return Source{Limit: "user", Mode: Enforce, Tenant: tenant, Subject: fmt.Sprint("user-", n)}
}

func TestReportsOfNodesAddUp(t *testing.T) {
	a, b := NewRecord(), NewRecord()
	now := time.Now().UTC().Truncate(time.Second)
	earlier, trial := now.Add(-time.Hour), Source{Limit: "trial", Mode: Shadow, Tenant: "globex"}
	a.Add(trial, now)
	b.Add(trial, earlier)
	b.Add(user("acme", 1), now)
	a.AddUnchecked()
	b.AddUnchecked()
	rows := []Row{{trial, 2, earlier, now}, {user("acme", 1), 1, now, now}}
	for q, want := range map[Query][]Row{
		{}: rows, {Tenant: "acme"}: rows[1:], {Limit: "trial"}: rows[:1], {Mode: Enforce}: rows[1:], {Tenant: "x"}: {},
	} {
		got := Sum(map[string]*Report{"a": a.Report(q), "b": b.Report(q)})
		if !reflect.DeepEqual(got.Items, want) || got.Unchecked != 2 || got.More {
			t.Errorf("%+v: %+v, want %+v and 2 unchecked", q, got, want)
		}
	}
}

func TestMadeUpSubjectsEvictNeitherQuietTenantsNorAUserWhoKeepsHitting(t *testing.T) {
	r, now := NewRecord(), time.Now()
	r.Add(user("quiet", 0), now.Add(-time.Hour))
	for tenant := range 500 {
		for n := range 150 {
			r.Add(user(fmt.Sprint(tenant), n+1), now)
			r.Add(user(fmt.Sprint(tenant), 0), now)
		}
	}
	if got := r.Report(Query{Tenant: "quiet"}); len(got.Items) != 1 {
		t.Errorf("the quiet tenant has %+v, want its row", got.Items)
	}
	total := 0
	for tenant := range 500 {
		got := r.Report(Query{Tenant: fmt.Sprint(tenant)})
		total += len(got.Items)
		if len(got.Items) > 100 || !got.More || got.Items[0].Requests != 150 {
			t.Fatalf("%d rows, more: %v, the first %+v; want up to 100, more, and 150 requests",
				len(got.Items), got.More, got.Items[0])
		}
	}
	if total > 32768 {
		t.Errorf("%d rows, want at most 32768", total)
	}
}

func TestARowEndsAWeekAfterItsLastHit(t *testing.T) {
	r := NewRecord()
	for tenant, ages := range map[string][]int{"gone": {8}, "again": {9, 1}, "steady": {12, 6, 0}} {
		for _, days := range ages {
			r.Add(user(tenant, 0), time.Now().AddDate(0, 0, -days))
		}
	}
	if got := r.Report(Query{}).Items; len(got) != 2 || got[0].Requests != 3 || got[1].Requests != 1 {
		t.Errorf("%+v, want steady with 3 requests, and again with 1", got)
	}
}

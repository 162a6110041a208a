package quota

import (
	"testing"
	"time"

	"sluice/limiter"
)

func TestTenantsThatMakeUpSubjectsLeaveRoomForOthers(t *testing.T) {
	var r roster
	var now time.Duration
	wantPlaces := func(tenant, firstUser uint64, want int) {
		t.Helper()
		got := 0
		for user := range uint64(11_000) {
			if r.admit(limiter.Key{tenant}, limiter.Key{tenant<<32 + firstUser + user}, int64(now), time.Hour) {
				got++
			}
		}
		if got != want {
			t.Fatalf("after %v, tenant %d has places for %d of its users, want %d", now, tenant, got, want)
		}
	}
	for tenant := range uint64(25) {
		wantPlaces(tenant*rosterShards, 0, 10_000)
	}
	wantPlaces(1, 0, 100)

	now = 59 * time.Minute
	wantPlaces(0, 50_000, 0)
	wantPlaces(0, 0, 10_000) // its first users keep their places

	now = 62 * time.Minute
	wantPlaces(0, 50_000, 0)
	wantPlaces(1, 0, 10_000)
	if size := r.size.Load(); size != 20_000 {
		t.Errorf("the roster has %d users, want only the 20,000 of the last hour", size)
	}
}

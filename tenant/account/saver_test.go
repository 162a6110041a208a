package account

import (
	"context"
	"math/rand/v2"
	"testing"
	"time"

	"sluice/internal/must"
	"sluice/tenant/plan"
	"sluice/tenant/store"
)

// save lets a saver make one round over the tenant's credit, and returns the use that the database then has.
func (s *shop) save(read func() Reading, handedOver func() bool) int64 {
	stored := func() *store.Credit { return &must.Get(s.read(s.t.Context(), "acme")).Account.Credits[0] }
	saver := Saver[string]{
		Store: s.Store, HandedOver: handedOver,
		Credits: func() []OpenCredit[string] {
			return []OpenCredit[string]{{Tenant: "acme", Limit: &plan.Limit{Credit: stored()}}}
		},
		Read: func(_ context.Context, keys []string) (readings []Reading) {
			for range keys {
				readings = append(readings, read())
			}
			return readings
		},
	}
	saver.save(s.t.Context(), true)
	return int64(stored().Saved.Since)
}

// A node responds before the authority does, and between any two responses uses are made, sent and counted.
func TestASavedUseIsNeverAboveTheTrueOne(t *testing.T) {
	s := newShop(t)
	must.Get(s.grant(s.credit("a", time.Hour)))
	random := rand.New(rand.NewPCG(1, 0))
	var used, sent, reported int64
	goOn := func() {
		for range random.IntN(6) {
			switch random.IntN(3) {
			case 0:
				used += random.Int64N(100)
			case 1:
				sent = used
			default:
				reported = sent
			}
		}
	}
	read := func() (r Reading) {
		goOn()
		r.Unsent = used - sent
		goOn()
		r.Reported = reported
		return r
	}
	never := func() bool { return false }
	for round := range 100 {
		if saved := s.save(read, never); saved > used {
			t.Fatalf("round %d: %d are saved after %d uses", round, saved, used)
		}
	}
	atRest := func() Reading { return Reading{Reported: used, Unsent: 7} }
	if saved := s.save(atRest, never); saved != used+7 {
		t.Errorf("%d are saved while no message is in flight, want %d", saved, used+7)
	}
}

func TestNothingIsSavedThatWasReadDuringAHandover(t *testing.T) {
	s := newShop(t)
	must.Get(s.grant(s.credit("a", time.Hour)))
	handedOver := false
	read := func() Reading {
		handedOver = true
		return Reading{Reported: 3, Unsent: 3}
	}
	if saved := s.save(read, func() bool { return handedOver }); saved != 0 {
		t.Errorf("%d are saved", saved)
	}
}

// In each of the two readings, the node reports its newest uses just after it has responded.
func TestUsesThatAreReportedDuringEachReadingCountOnce(t *testing.T) {
	s := newShop(t)
	must.Get(s.grant(s.credit("a", time.Hour)))
	readings := []Reading{{Reported: 3, Unsent: 3}, {Reported: 5, Unsent: 2}}
	read := func() Reading {
		next := readings[0]
		readings = readings[1:]
		return next
	}
	if saved := s.save(read, func() bool { return false }); saved != 5 {
		t.Errorf("%d are saved after 5 uses", saved)
	}
}

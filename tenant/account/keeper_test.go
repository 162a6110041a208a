package account

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"sluice/internal/must"
	"sluice/internal/testkit/long"
	"sluice/tenant/store"
)

// shop has one tenant's account in a database. left stands for the limiter.
type shop struct {
	t *testing.T
	Keeper
	now  time.Time
	left map[string]float64
	held map[string]bool
}

func newStore(t *testing.T) *store.Store {
	t.Helper()
	s, err := store.Open(store.Options{URL: "sqlite://" + filepath.Join(t.TempDir(), "sluice.db")})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	return s
}

func newShop(t *testing.T) *shop {
	s := &shop{t: t, now: time.Unix(1.8e9, 0).UTC(), left: map[string]float64{}, held: map[string]bool{}}
	s.Keeper = Keeper{Store: newStore(t), Measure: func(_ context.Context, _ string, credits []store.Credit) Uses {
		uses := Uses{}
		for _, c := range credits {
			uses[c.ID] = Use{Left: s.left[c.ID], Exact: true, Held: s.held[c.ID], Limit: "monthly"}
		}
		return uses
	}}
	return s
}

func (s *shop) by() store.Entry { return store.Entry{Time: s.now, Operator: "shop"} }

func (s *shop) credit(id string, lasts time.Duration) store.Credit {
	return store.Credit{Booking: store.Booking{ID: id, Limit: "monthly", Amount: 10, At: s.now, Until: s.now.Add(lasts)}}
}

// grant reports whether the credit is added.
func (s *shop) grant(c store.Credit) (bool, error) {
	_, written, err := s.Change(s.t.Context(), "acme", s.by(), func(b *Books) (bool, error) {
		if repeated, err := b.Repeats(Grant, c.ID, c.Limit, c.Amount); repeated {
			return false, err
		}
		return true, b.Grant(c)
	})
	if written {
		s.left[c.ID] = c.Amount
	}
	return written, err
}

// asReleased changes the account as 0.4.0 does, which has no ledger.
func (s *shop) asReleased(change func(*store.Account)) {
	var a store.Account
	if o, err := s.Store.Get(s.t.Context(), store.KindAccount, "acme"); err == nil {
		a = must.Get(store.Parse[store.Account](o))
	}
	a.Credits = slices.DeleteFunc(a.Credits, func(c store.Credit) bool { return !c.Until.After(s.now) })
	change(&a)
	must.Get(s.Store.Put(s.t.Context(), s.by(), store.AnyRevision, store.KindAccount, "acme", must.JSON(store.Body(a))))
}

// The judge has, for each id that was ever granted, its end and whether it was refunded.
func TestNoIDIsGrantedTwiceAndTheLedgerHasEveryChange(t *testing.T) {
	long.Test(t)
	for seed := range uint64(4) {
		random, s := rand.New(rand.NewPCG(seed, 0)), newShop(t)
		ends, refunded := map[string]time.Time{}, map[string]bool{}
		isOpen := func(id string) bool { return ends[id].After(s.now) && !refunded[id] }
		var earlier []Entry
		for step := range 80 {
			s.now = s.now.Add(time.Minute)
			id := fmt.Sprint("order-", random.IntN(25))
			credit := s.credit(id, time.Duration(1+random.IntN(40))*time.Minute)
			_, known := ends[id]
			switch kind := random.IntN(12); {
			case kind < 4:
				if added, err := s.grant(credit); added == known || err != nil {
					t.Fatalf("seed %d, step %d: %s is added: %v, %v; it was granted before: %v", seed, step, id, added, err, known)
				}
				if !known {
					ends[id] = credit.Until
				}
			case kind < 6 && !known:
				s.asReleased(func(a *store.Account) { a.Credits = append(a.Credits, credit) })
				ends[id], s.left[id] = credit.Until, 10
			case kind < 8 && isOpen(id):
				s.asReleased(func(a *store.Account) {
					a.Credits = slices.DeleteFunc(a.Credits, func(c store.Credit) bool { return c.ID == id })
				})
				refunded[id] = true
			case kind < 10:
				_, written, _ := s.Change(t.Context(), "acme", s.by(), func(b *Books) (bool, error) { return b.Refund(id, s.by()) })
				if written != isOpen(id) {
					t.Fatalf("seed %d, step %d: %s is refunded: %v", seed, step, id, written)
				}
				refunded[id] = refunded[id] || written
			case kind == 10:
				ledger := must.Get(s.Settle(t.Context(), "acme", s.now)).Ledger
				if string(must.JSON(ledger[:len(earlier)])) != string(must.JSON(earlier)) && len(earlier) > 0 {
					t.Fatalf("seed %d, step %d: earlier entries have changed", seed, step)
				}
				earlier = ledger
			case step > 60: // as when a single node joins a cluster
				next := newStore(t)
				must.Get(s.Store.CopyTo(t.Context(), next))
				s.Store = next
			}
		}
		got, want := map[string]string{}, map[string]string{}
		for _, e := range must.Get(s.Settle(t.Context(), "acme", s.now)).Ledger {
			got[e.ID] += e.Kind + " "
		}
		for id := range ends {
			want[id] = "grant "
			if refunded[id] {
				want[id] += "refund "
			} else if !isOpen(id) {
				want[id] += "expiry "
			}
		}
		if !maps.Equal(got, want) {
			t.Errorf("seed %d: the ledger has %v\nwant %v", seed, got, want)
		}
	}
}

func TestAFullAccountClosesOnlyWhatIsUsedUpForGood(t *testing.T) {
	s := newShop(t)
	s.asReleased(func(a *store.Account) {
		for i := range MaxOpen {
			a.Credits = append(a.Credits, s.credit(fmt.Sprint(i), time.Hour))
			s.left[fmt.Sprint(i)] = 0.1
		}
	})
	s.left["7"], s.held["7"] = 0, true
	if _, err := s.grant(s.credit("next", 2*time.Hour)); !errors.Is(err, ErrFull) {
		t.Fatalf("while requests in flight hold the rest of a credit: %v, want ErrFull", err)
	}
	s.held["7"] = false
	if added, err := s.grant(s.credit("next", 2*time.Hour)); !added {
		t.Fatalf("with a credit that is used up: %v", err)
	}
	if added, err := s.grant(s.credit("7", time.Hour)); added || err != nil {
		t.Errorf("the credit that was closed is granted again: %v, %v", added, err)
	}
	credits := must.Get(s.Settle(t.Context(), "acme", s.now)).Account.Credits
	got := Balances(credits, s.Measure(t.Context(), "acme", credits))
	if len(got) != 1 || got[0].Amount != 19.9 || got[0].Expiring != 9.9 {
		t.Errorf("the balances are %+v, want 19.9, of which 9.9 expire first", got)
	}
}

func TestARefundAndAnExpiryHaveWhatWasLeft(t *testing.T) {
	s := newShop(t)
	must.Get(s.grant(s.credit("refunded", time.Hour)))
	must.Get(s.grant(s.credit("expired", time.Hour)))
	must.Get(s.grant(s.credit("spent", time.Hour)))
	s.left = map[string]float64{"refunded": 7, "expired": 2.5}
	if _, _, err := s.Change(t.Context(), "acme", s.by(), func(b *Books) (bool, error) { return b.Refund("refunded", s.by()) }); err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, e := range must.Get(s.Settle(t.Context(), "acme", s.now.Add(time.Hour))).Ledger[3:] {
		got = append(got, fmt.Sprintf("%s %s", e.Kind, must.JSON(e.Amount)))
	}
	if want := []string{"refund -7", "expiry -2.5", "spent null"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

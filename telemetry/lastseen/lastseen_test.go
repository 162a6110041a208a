package lastseen

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

func all(t *Tenants, now time.Time) (list []Tenant) {
	for i := range Parts {
		list = append(list, t.Part(i, now)...)
	}
	slices.SortFunc(list, func(a, b Tenant) int { return strings.Compare(a.Name, b.Name) })
	return list
}

func TestTenantsAreRememberedWithTierAndRefusals(t *testing.T) {
	var s Tenants
	now := time.Unix(1_800_000_000, 0)
	var busy sync.WaitGroup
	for range 4 {
		busy.Go(func() {
			for i := range 100 {
				s.Note("acme", "gold", now.Add(time.Duration(i)*time.Second), i%10 == 0)
				s.Note(fmt.Sprint("t", i%3), "", now, false)
			}
		})
	}
	busy.Wait()
	s.Note("acme", "", now, false) // an earlier one, with an API key
	want := []Tenant{
		{Name: "acme", LastSec: now.Unix() + 99, Tier: "gold", Limited: 40},
		{Name: "t0", LastSec: now.Unix()}, {Name: "t1", LastSec: now.Unix()}, {Name: "t2", LastSec: now.Unix()},
	}
	if got := all(&s, now); !slices.Equal(got, want) {
		t.Errorf("%+v, want %+v", got, want)
	}
	s.Note("acme", "silver", now.Add(50*time.Minute), true)
	if got := all(&s, now.Add(50*time.Minute))[0]; got.Limited != 41 || got.Tier != "silver" {
		t.Errorf("after 50 minutes %+v", got)
	}
	if got := all(&s, now.Add(70*time.Minute))[0].Limited; got != 1 {
		t.Errorf("after 70 minutes %d refused, want the one of 20 minutes ago", got)
	}
	if got := all(&s, now.Add(3*time.Hour))[0].Limited; got != 0 {
		t.Errorf("after three hours %d refused in the last hour", got)
	}
}

func TestASuccessorKnowsTheTenants(t *testing.T) {
	var s, next Tenants
	now := time.Now()
	s.Note(`<b>"acme"</b>`, "gold", now, true)
	s.Note("globex", "", now.Add(-time.Hour), false)
	next.Note("globex", "silver", now, false)
	if err := next.Restore(s.Encode()); err != nil {
		t.Fatal(err)
	}
	want := []Tenant{
		{Name: `<b>"acme"</b>`, LastSec: now.Unix(), Tier: "gold", Limited: 1},
		{Name: "globex", LastSec: now.Unix(), Tier: "silver"},
	}
	if got := all(&next, now); !slices.Equal(got, want) {
		t.Errorf("%+v, want %+v", got, want)
	}
	if next.Restore([]byte("{")) == nil {
		t.Error("half a text is taken")
	}
}

func TestIdleTenantsMakeRoom(t *testing.T) {
	var s Tenants
	now := time.Unix(1_800_000_000, 0)
	s.Note("old", "", now, false)
	s.Note("new", "", now.Add(20*time.Hour), false)
	s.most = 2
	s.Note("one more", "", now.Add(21*time.Hour), false)
	if got := all(&s, now); len(got) != 2 {
		t.Errorf("%+v: one more than there is room for", got)
	}
	if s.Trouble(now.Add(21*time.Hour)) == nil {
		t.Error("a tenant has found no room, and nothing is reported")
	}
	s.Note("one more", "", now.Add(25*time.Hour), false)
	if got := all(&s, now); len(got) != 2 || got[0].Name != "new" || got[1].Name != "one more" {
		t.Errorf("%+v, want the new ones", got)
	}
	if err := s.Trouble(now.Add(25 * time.Hour)); err != nil {
		t.Errorf("with room again: %v", err)
	}
}

func BenchmarkNote(b *testing.B) {
	var s Tenants
	now := time.Now()
	names := make([]string, 100_000)
	for i := range names {
		names[i] = fmt.Sprintf("tenant-%06d", i)
		s.Note(names[i], "gold", now, false)
	}
	b.ReportAllocs()
	b.ResetTimer()
	b.RunParallel(func(p *testing.PB) {
		for i := 0; p.Next(); i++ {
			s.Note(names[i%len(names)], "gold", now, i%100 == 0)
		}
	})
}

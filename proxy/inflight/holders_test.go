package inflight

import (
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestHoldersAreNamedWhileTheyHavePlaces(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := NewPlaces(40)
		office := netip.MustParseAddr("192.0.2.7")
		var ofGlobex []*Count
		for range 3 { // the three callers share a bucket
			ofGlobex = append(ofGlobex, p.TryEnter(Caller{Key: 0, Tenant: "globex", Address: office}))
		}
		p.TryEnter(Caller{Key: numBuckets, Tenant: "acme", Address: office})
		for range 2 {
			p.TryEnter(Caller{Key: 2 * numBuckets, Address: office})
		}
		check := func(n int, largest string, want ...Holder) {
			t.Helper()
			if got := p.Holders(n); !slices.Equal(got, want) {
				t.Errorf("the holders are %v, want %v", got, want)
			}
			if got := p.LargestHolder(); got != want[0] || got.Name() != largest {
				t.Errorf("the largest is %v, want %s", got, largest)
			}
		}
		check(2, "globex", Holder{Tenant: "globex", Slots: 3}, Holder{Address: office, Slots: 2})
		for _, place := range ofGlobex {
			p.Leave(place)
		}
		time.Sleep(sampleLife)
		check(5, "192.0.2.7", Holder{Address: office, Slots: 2}, Holder{Tenant: "acme", Slots: 1})
	})
}

func BenchmarkAFreePlace(b *testing.B) {
	p := NewPlaces(40)
	b.ReportAllocs()
	for b.Loop() {
		p.Leave(p.TryEnter(Caller{Key: 1, Tenant: "acme"}))
	}
}

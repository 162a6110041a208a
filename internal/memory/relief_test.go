package memory

import (
	"errors"
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// uploads starts uploads that have stalled, and records which are ended.
type uploads struct {
	t     *testing.T
	ended chan string
}

func (u uploads) start(name string, a Account, bytes int64) {
	ours, theirs := net.Pipe()
	u.t.Cleanup(func() { theirs.Close() })
	r := a.Reservation()
	r.Set(bytes)
	go func() {
		defer r.Release()
		if _, err := r.Read(ours, make([]byte, 1), ours); errors.Is(err, ErrEnded) {
			u.ended <- name
		}
	}()
	synctest.Wait()
}

// await asks for room as a request does beside Watch. It returns the uploads that were ended.
func (u uploads) await(a Account, bytes int64) (ended []string, err error) {
	result := make(chan error)
	r := a.Reservation()
	go func() { result <- r.Await(bytes, Required) }()
	for {
		select {
		case name := <-u.ended:
			ended = append(ended, name)
		case <-time.After(watchInterval):
			a.budget.Relieve(time.Now())
		case err := <-result:
			slices.Sort(ended)
			return ended, err
		}
	}
}

func TestTheSlowestUploadOfTheLargestHolderMakesRoom(t *testing.T) {
	const kibibyte = 1 << 10
	type upload struct {
		name    string
		account func(*Budget, uint64) Account
		owner   uint64
		kib     int64
	}
	for _, c := range []struct {
		what    string
		uploads []upload // each begins a second after the one before; together they fill 8 MiB
		asks    upload
		want    []string
		denied  bool
	}{
		{
			what:    "among tenants",
			uploads: []upload{{"slowest", tenant, 1, 1024}, {"old", tenant, 2, 3584}, {"new", tenant, 2, 3584}},
			asks:    upload{"", tenant, 3, 512}, want: []string{"old"},
		},
		{
			what:    "anonymous callers count as one",
			uploads: []upload{{"tenant", tenant, 1, 3072}, {"a", address, 2, 2048}, {"b", address, 3, 1536}, {"c", address, 4, 1536}},
			asks:    upload{"", tenant, 5, 512}, want: []string{"a"},
		},
		{
			what:    "an anonymous caller ends no tenant's upload",
			uploads: []upload{{"tenant", tenant, 1, 8192}},
			asks:    upload{"", address, 2, 128}, denied: true,
		},
		{
			what:    "among anonymous callers",
			uploads: []upload{{"tenant", tenant, 1, 5120}, {"small", address, 2, 1024}, {"large", address, 3, 2048}},
			asks:    upload{"", address, 4, 128}, want: []string{"large"},
		},
		{
			what:    "the largest holder pays for itself",
			uploads: []upload{{"other", tenant, 1, 1024}, {"old", tenant, 2, 3584}, {"new", tenant, 2, 3584}},
			asks:    upload{"", tenant, 2, 512}, want: []string{"old"},
		},
		{
			what:    "none is ended in vain",
			uploads: []upload{{"a", tenant, 1, 4096}, {"b", tenant, 2, 4096}},
			asks:    upload{"", tenant, 3, 9000}, denied: true,
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			b, u := newBudget(8*mebibyte), uploads{t, make(chan string, len(c.uploads))}
			for _, up := range c.uploads {
				u.start(up.name, up.account(b, up.owner), up.kib*kibibyte)
				time.Sleep(time.Second)
			}
			ended, err := u.await(c.asks.account(b, c.asks.owner), c.asks.kib*kibibyte)
			if !slices.Equal(ended, c.want) || (err != nil) != c.denied {
				t.Errorf("%s: %v were ended, and the error is %v; want %v, denied: %v", c.what, ended, err, c.want, c.denied)
			}
		})
	}
}

func TestUploadsYieldWhenTheNodeIsInDanger(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, u := newBudget(1<<30), uploads{t, make(chan string, 2)}
		u.start("large", address(b, 1), 200*mebibyte)
		u.start("steady", tenant(b, 2), 30*mebibyte)
		for _, c := range []struct {
			restPercent int64
			want        int
		}{{25, 0}, {80, 1}} {
			b.Observe(crowded(c.restPercent))
			b.Relieve(time.Now())
			synctest.Wait()
			if len(u.ended) != c.want {
				t.Fatalf("with %d %% beside the uploads, %d were ended, want %d", c.restPercent, len(u.ended), c.want)
			}
		}
		if name := <-u.ended; name != "large" {
			t.Errorf("the %s upload was ended", name)
		}
	})
}

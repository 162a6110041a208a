package session

import (
	"context"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"sluice/internal/wait"
)

// farLink is a link to other regions. A request and its response each take a round trip and a half.
type farLink struct {
	link
	rtt time.Duration
}

func (l farLink) ExchangeTime(string) time.Duration { return 4 * l.rtt }

func (l farLink) Ask(ctx context.Context, name string, q *Request) *Response {
	if q.Root != nil || wait.Sleep(ctx, l.rtt*3/2) != nil { // without comparisons, nothing is repaired later
		return nil
	}
	a := l.link.Ask(ctx, name, q)
	if wait.Sleep(ctx, l.rtt*3/2) != nil {
		return nil
	}
	return a
}

func TestSessionsWorkOverRegions(t *testing.T) {
	for _, rtt := range []time.Duration{80 * time.Millisecond, 300 * time.Millisecond, 400 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			n := newNetwork(t)
			open := func(name string) *Store {
				s, err := New(Options{Path: filepath.Join(n.dir, name), Node: name, Peers: farLink{link{n, name}, rtt}})
				if err != nil {
					t.Fatal(err)
				}
				s.Start(t.Context())
				t.Cleanup(func() { s.Stop(context.Background()) })
				n.join(name, s)
				return s
			}
			a, b, c := open("a"), open("b"), open("c")
			time.Sleep(10 * time.Second)

			n.cutOff("c", true)
			x, cookie := begin(t, a, "ada", "first")
			n.cutOff("c", false)
			if b.session(x.Record().ID) == nil {
				t.Errorf("round trips of %v: the login has returned before another region has the session", rtt)
			}
			atC := want(t, c, cookie, "first") // it has missed the login, and asks the others

			locks := make(chan bool)
			for _, contender := range []*Session{x, atC} {
				go func() { locks <- contender.TryLock(t.Context(), 1, NewHolder()) }()
			}
			if first, second := <-locks, <-locks; first == second {
				t.Errorf("round trips of %v: the locks got %v and %v, want one of them granted", rtt, first, second)
			}

			if missing := a.put(t.Context(), x.Record().ended()); len(missing) > 0 {
				t.Errorf("round trips of %v: %v did not confirm the logout", rtt, missing)
			}
			want(t, c, cookie, "")
		})
	}
}

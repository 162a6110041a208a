package session

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// network connects stores as a cluster does: by JSON, with a delay, and not with those that are cut off.
type network struct {
	t      *testing.T
	dir    string
	mu     sync.Mutex
	stores map[string]*Store
	cut    map[string]bool
}

func newNetwork(t *testing.T, names ...string) *network {
	n := &network{t: t, dir: t.TempDir(), stores: map[string]*Store{}, cut: map[string]bool{}}
	for _, name := range names {
		n.join(name, n.open(name, false))
	}
	return n
}

func (n *network) open(name string, successor bool) *Store {
	s, err := New(Options{Path: filepath.Join(n.dir, name), Node: name, Peers: link{n, name}, Successor: successor})
	if err != nil {
		n.t.Fatal(err)
	}
	s.Start(n.t.Context())
	n.t.Cleanup(func() { s.Stop(context.Background()) })
	return s
}

func (n *network) join(name string, s *Store) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.stores[name] = s
}

// upgrade hands a store over to a successor.
func (n *network) upgrade(old *Store) {
	next := n.open(old.o.Node, true)
	if err := next.Restore(old.Pause()); err != nil {
		n.t.Fatal(err)
	}
	next.TakeOver()
	n.join(old.o.Node, next)
	old.HandedOver(next.HandlePredecessor(nil))
}

func (n *network) cutOff(name string, yes bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.cut[name] = yes
}

type link struct {
	*network
	self string
}

func (l link) Names() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.DeleteFunc(slices.Sorted(maps.Keys(l.stores)), func(name string) bool { return name == l.self })
}

func (link) ExchangeTime(string) time.Duration { return 0 }

func viaJSON[T any](t *testing.T, v *T) (out *T) {
	text, err := json.Marshal(v)
	if err != nil || len(text) > 1<<20 || json.Unmarshal(text, &out) != nil {
		t.Errorf("a message of %d bytes: %v", len(text), err)
	}
	return out
}

func (l link) Ask(ctx context.Context, name string, q *Request) *Response {
	time.Sleep(rand.N(time.Millisecond))
	l.mu.Lock()
	to, lost := l.stores[name], l.cut[name] || l.cut[l.self]
	l.mu.Unlock()
	if lost {
		return nil
	}
	return viaJSON(l.t, to.Handle(ctx, viaJSON(l.t, q)))
}

func begin(t *testing.T, s *Store, subject, content string) (*Session, string) {
	t.Helper()
	r := Record{App: "shop", Subject: subject, Idle: time.Hour, Until: time.Now().Add(24 * time.Hour)}
	x, cookie, err := s.Begin(t.Context(), r, content)
	if err != nil {
		t.Fatal(err)
	}
	return x, cookie
}

// want checks the content of a cookie's session; "" stands for no session.
func want(t *testing.T, s *Store, cookie, content string) *Session {
	t.Helper()
	var got string
	x := s.Find(t.Context(), "shop", cookie, time.Now())
	if x != nil {
		x.Read(x.Record(), &got)
	}
	if got != content {
		t.Fatalf("%s has the content %q, want %q", s.o.Node, got, content)
	}
	return x
}

func TestASessionIsOnEveryNodeAndInNoOtherCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t, "a", "b")
		x, cookie := begin(t, n.stores["a"], "ada", "the tokens")
		want(t, n.stores["b"], cookie, "the tokens")
		n.join("new", n.open("new", false))
		want(t, n.stores["new"], cookie, "the tokens")
		want(t, newNetwork(t, "other").stores["other"], cookie, "")
		if n.stores["a"].Find(t.Context(), "admin", cookie, time.Now()) != nil {
			t.Error("another application accepts the cookie")
		}
		for i := range cookie {
			want(t, n.stores["a"], cookie[:i]+string(cookie[i]^1)+cookie[i+1:], "")
			want(t, n.stores["a"], cookie[:i], "")
		}
		file, _ := os.ReadFile(filepath.Join(n.dir, "b"))
		if !bytes.Contains(file, []byte(x.Record().ID)) || bytes.Contains(file, []byte(cookie)) ||
			bytes.Contains(x.Record().Sealed, []byte("tokens")) {
			t.Errorf("the file has %s", file)
		}
		x.End(t.Context())
		for _, s := range n.stores {
			want(t, s, cookie, "")
		}
	})
}

func TestUseAtOneNodeCountsAtAllUntilTheLatestEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t, "a", "b")
		a, b := n.stores["a"], n.stores["b"]
		beginFor := func() string {
			_, cookie, _ := a.Begin(t.Context(), Record{App: "shop", Idle: 10 * time.Second, Until: time.Now().Add(time.Minute)}, "c")
			return cookie
		}
		used, idle := beginFor(), beginFor()
		for range 7 {
			time.Sleep(8 * time.Second)
			want(t, a, used, "c").Touch(time.Now())
		}
		want(t, b, used, "c")
		want(t, b, idle, "")
		time.Sleep(5 * time.Second)
		want(t, b, used, "")
		time.Sleep(time.Minute)
		if left := b.records((*Record).OfUser); len(left) > 0 {
			t.Errorf("%d records are not forgotten", len(left))
		}
	})
}

func TestANodeThatWasAwayCatchesUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t, "a", "b")
		a, b := n.stores["a"], n.stores["b"]
		x, ended := begin(t, a, "ada", "c")
		n.cutOff("b", true)
		if missing := a.End(t.Context(), []*Record{x.Record()}); !slices.Equal(missing, []string{"b"}) {
			t.Errorf("the end is not confirmed by %v", missing)
		}
		for i := range 100 { // more than one message holds
			begin(t, a, fmt.Sprint(i), string(bytes.Repeat([]byte("x"), 12_000)))
		}
		time.Sleep(10 * time.Minute)
		want(t, b, ended, "c").Touch(time.Now()) // later use does not undo an end
		n.cutOff("b", false)
		want(t, n.open("b", true), ended, "") // after a restart, it asks before it trusts its file
		time.Sleep(3 * time.Second)
		want(t, b, ended, "")
		want(t, a, ended, "")
		if got := len(b.List((*Record).OfUser)); got != 100 {
			t.Errorf("it has %d of 100 sessions", got)
		}
	})
}

func TestSessionsOutliveEveryNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t, "a")
		_, cookie := begin(t, n.stores["a"], "ada", "c")
		n.join("b", n.open("b", false))
		time.Sleep(time.Second)
		n.cutOff("a", true)
		want(t, n.stores["b"], cookie, "c")
	})
}

func TestOneNodeGetsEachLock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t, "a", "b", "c", "d", "e", "gone")
		_, cookie := begin(t, n.stores["a"], "ada", "1")
		var sessions []*Session
		for _, name := range []string{"a", "b", "c", "d", "e"} {
			sessions = append(sessions, want(t, n.stores[name], cookie, "1"))
		}
		n.cutOff("gone", true)
		for version := uint64(1); version < 40; version++ {
			var all sync.WaitGroup
			var granted atomic.Int32
			for _, x := range slices.Concat(sessions, sessions) {
				all.Go(func() {
					if x.TryLock(t.Context(), version, NewHolder()) {
						granted.Add(1)
						x.Replace(t.Context(), *x.Record(), "next")
					}
				})
			}
			if all.Wait(); granted.Load() != 1 {
				t.Fatalf("version %d was granted %d times", version, granted.Load())
			}
		}
		if !sessions[0].TryLock(t.Context(), 40, "dies") || sessions[1].TryLock(t.Context(), 40, "waits") {
			t.Fatal("the lock is not the first one's")
		}
		time.Sleep(LockTTL)
		if !sessions[1].TryLock(t.Context(), 40, "waits") {
			t.Error("the lock of a node that has died does not expire")
		}
	})
}

func TestAProcessThatStopsLeavesNoLockBehind(t *testing.T) {
	for _, handover := range []string{"none", "before the attempt", "during the attempt"} {
		synctest.Test(t, func(t *testing.T) {
			n := newNetwork(t, "a", "b", "c")
			old := n.stores["a"]
			x, cookie := begin(t, old, "ada", "1")
			if handover == "before the attempt" {
				n.upgrade(old)
			}
			old.Go(func(ctx context.Context) {
				if x.TryLock(ctx, 1, "old") {
					x.Replace(ctx, *x.Record(), "2")
				}
			})
			synctest.Wait() // the request for the lock is on its way
			if handover == "during the attempt" {
				n.upgrade(old)
			}
			if err := old.Stop(t.Context()); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
			other := n.stores["b"].Find(t.Context(), "shop", cookie, time.Now())
			if !other.TryLock(t.Context(), other.Record().Version, "b") {
				t.Errorf("handover: %s: no other node can renew the session", handover)
			}
		})
	}
}

func TestARenewalInFlightSurvivesAHandover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t, "a", "b")
		old := n.stores["a"]
		begin(t, old, "bob", "early")
		next := n.open("a", true)
		x, cookie := begin(t, old, "ada", "1") // after the successor has read the file
		n.cutOff("b", true)                    // so that only the handover can tell it
		if !x.TryLock(t.Context(), 1, "old") {
			t.Fatal("no lock")
		}
		if err := next.Restore(old.Pause()); err != nil {
			t.Fatal(err)
		}
		if want(t, next, cookie, "1").TryLock(t.Context(), 1, "new") {
			t.Error("both processes have the lock")
		}
		n.cutOff("b", false)
		var renewal sync.WaitGroup
		renewal.Go(func() { x.Replace(t.Context(), *x.Record(), "2") })
		synctest.Wait()
		next.TakeOver()
		n.join("a", next)
		old.HandedOver(next.HandlePredecessor(nil))
		renewal.Wait()
		time.Sleep(10 * time.Millisecond)
		other := want(t, n.stores["b"], cookie, "2")
		if !x.TryLock(t.Context(), 2, "old") || other.TryLock(t.Context(), 2, "b") {
			t.Error("the predecessor's lock does not hold in the cluster")
		}
		_, later := begin(t, next, "cy", "later")
		want(t, old, later, "later")
	})
}

func TestTheFileSurvivesCrashesAndStaysSmall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t)
		path, s := filepath.Join(n.dir, "a"), n.open("a", false)
		x, cookie := begin(t, s, "ada", "0")
		for i := range 300 {
			x.Replace(t.Context(), *x.Record(), fmt.Sprint(i+1))
		}
		time.Sleep(61 * time.Second)
		text, _ := os.ReadFile(path)
		if lines := bytes.Count(text, []byte("\n")); lines != 2 {
			t.Errorf("the file has %d lines for a secret and a session", lines)
		}
		s.Stop(t.Context())
		os.WriteFile(path, append(text, `{"id":"cut off by a cra`...), 0o600)
		s = n.open("a", false)
		x = want(t, s, cookie, "300")
		s.Pause()
		go x.Replace(t.Context(), *x.Record(), "during a handover that fails")
		synctest.Wait()
		s.Resume()
		want(t, n.open("a", true), cookie, "during a handover that fails")
	})
}

func TestOnePersonCannotFillTheStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t, "a", "b")
		a := n.stores["a"]
		other, others := begin(t, a, "ada", "c")
		x, first := begin(t, a, "vera", "c")
		stale := x.Record()
		for range 2 * MaxPerPerson {
			x.End(t.Context())
			x, _ = begin(t, a, "vera", "c")
		}
		a.store([]*Record{stale}) // from a node that was away
		want(t, a, first, "")
		if got := len(a.records((*Record).OfUser)); got != MaxPerPerson+1 {
			t.Errorf("there are %d records", got)
		}
		want(t, a, others, "c")
		other.End(t.Context())
		want(t, n.stores["b"], others, "")
	})
}

func TestRenewingTheSecretEndsAllThatItSealed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t, "a", "b")
		a, b := n.stores["a"], n.stores["b"]
		_, before := begin(t, a, "ada", "c")
		state := a.Seal(t.Context(), "state", 1)
		n.cutOff("b", true)
		a.RenewSecret(t.Context())
		_, meanwhile := begin(t, b, "bob", "c")
		_, after := begin(t, a, "ada", "c")
		n.cutOff("b", false)
		time.Sleep(3 * time.Second)
		for _, s := range n.stores {
			want(t, s, before, "")
			want(t, s, meanwhile, "")
			want(t, s, after, "c")
			if s.Open(t.Context(), "state", state, new(int)) {
				t.Error("the former secret still opens")
			}
		}
	})
}

func TestMergingIsIndependentOfOrder(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 500 {
		list := make([]*Record, 5)
		for i := range list {
			list[i] = &Record{ID: "x", Version: random.Uint64N(3), Seen: time.Unix(random.Int64N(4), 0)}
			if list[i].Version > 0 {
				list[i].Sealed = []byte{byte(random.IntN(2))}
			}
			if random.IntN(12) == 0 {
				list[i] = list[i].ended()
			}
		}
		all := func() uint64 {
			random.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
			r := list[0]
			for _, next := range list {
				r = merged(r, next)
			}
			return r.hash()
		}
		if first := all(); all() != first {
			t.Fatalf("two orders of %+v differ", list)
		}
	}
}

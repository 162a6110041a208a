package replicated

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"
)

// fakeClock is a wall clock that tests move.
type fakeClock struct {
	mu sync.Mutex
	t  time.Time
}

func newClock() *fakeClock { return &fakeClock{t: time.UnixMilli(1_700_000_000_000)} }

func (c *fakeClock) now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.t
}

func (c *fakeClock) add(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.t = c.t.Add(d)
}

func open(t testing.TB, o Options) *Store {
	t.Helper()
	s, err := Open(o)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func set(t testing.TB, s *Store, kind, key, value string, expires time.Time) {
	t.Helper()
	if err := s.Set(kind, key, []byte(value), expires); err != nil {
		t.Fatal(err)
	}
}

func value(s *Store, kind, key string) string {
	f, ok := s.Get(kind, key)
	if !ok {
		return "-"
	}
	return string(f.Value)
}

func (s *Store) all() []*Version {
	var every RangeSet
	for i := range every {
		every[i] = 0xff
	}
	return s.VersionsIn(&every)
}

func TestWhatWasWrittenIsReadUntilItExpires(t *testing.T) {
	c := newClock()
	s := open(t, Options{Node: 1, Now: c.now})
	set(t, s, "ban", "a", "1", c.now().Add(time.Minute))
	set(t, s, "ban", "b", "2", time.Time{})
	set(t, s, "ban", "a", "3", c.now().Add(time.Minute)) // within one millisecond
	if got := value(s, "ban", "a") + value(s, "ban", "b") + value(s, "other", "a"); got != "32-" {
		t.Errorf("read %s", got)
	}
	if all := s.List("ban"); len(all) != 2 || all[0].Key != "a" || all[1].Key != "b" || all[0].Node != 1 || !all[0].Written.Equal(c.now()) {
		t.Errorf("snapshot: %+v", all)
	}
	c.add(time.Minute)
	if got := value(s, "ban", "a") + value(s, "ban", "b"); got != "-2" {
		t.Errorf("a minute later: %s", got)
	}
	if err := s.Delete("ban", "b"); err != nil || value(s, "ban", "b") != "-" {
		t.Errorf("deleted: %v, %s", err, value(s, "ban", "b"))
	}
}

func TestALocalWriteWinsEvenWhenTheClockGoesBack(t *testing.T) {
	for _, back := range []time.Duration{time.Second, 10 * time.Minute} {
		c := newClock()
		s := open(t, Options{Node: 1, Now: c.now})
		set(t, s, "ban", "a", "1", time.Time{})
		c.add(-back)
		set(t, s, "ban", "a", "2", time.Time{})
		if got := value(s, "ban", "a"); got != "2" {
			t.Errorf("clock %v back: %s", back, got)
		}
		peer := open(t, Options{Node: 2, Now: c.now})
		peer.Merge(s.all())
		if got := value(peer, "ban", "a"); got != "2" {
			t.Errorf("clock %v back: a peer reads %s", back, got)
		}
	}
}

// TestMergeIsCommutativeAssociativeAndIdempotent checks invariant 1.
func TestMergeIsCommutativeAssociativeAndIdempotent(t *testing.T) {
	for seed := range uint64(400) {
		ended := seed%2 == 1 // some versions have ended before they are merged
		r := rand.New(rand.NewPCG(seed, 0))
		c := newClock()
		now := c.now().UnixMilli()
		var entries []*Version
		for range 60 {
			e := &Version{
				Kind: "k", Key: fmt.Sprint(r.IntN(5)),
				// There are few stamps, so that some versions, and parts of them, are equal.
				Stamp:   Stamp{uint64(now-int64(r.IntN(5))) << logicalBits, uint64(r.IntN(2))},
				Deleted: r.IntN(3) == 0,
				expires: never, retainUntil: never,
			}
			if !e.Deleted {
				e.Value = []byte{byte(r.IntN(3))}
				if r.IntN(2) == 0 {
					e.expires = now + int64(r.IntN(4))*1000 + 1
					if ended {
						e.expires -= 2000
					}
				}
			}
			e.retainUntil = e.expires
			if r.IntN(2) == 0 && e.retainUntil != never {
				e.retainUntil += int64(r.IntN(5000))
			}
			entries = append(entries, e)
		}
		merged := func(order []int, batch int) *Store {
			s := open(t, Options{Now: c.now})
			for len(order) > 0 {
				n := min(batch, len(order))
				var part []*Version
				for _, i := range order[:n] {
					part = append(part, entries[i])
				}
				s.Merge(part)
				order = order[n:]
			}
			return s
		}
		one := merged(r.Perm(len(entries)), 60)
		two := merged(append(r.Perm(len(entries)), r.Perm(len(entries))...), 1+r.IntN(7))
		half := merged(r.Perm(len(entries))[:30], 1)
		half.Merge(one.all())
		if ended {
			// A version that has ended is not stored where its key is unknown, so the order matters until
			// the stores have exchanged their versions.
			for _, other := range []*Store{two, half} {
				one.Merge(other.all())
			}
			two.Merge(one.all())
			half.Merge(one.all())
		}
		for name, other := range map[string]*Store{"another order, twice": two, "through a third": half} {
			if one.Root() != other.Root() || !bytes.Equal(one.AppendDigest(nil), other.AppendDigest(nil)) {
				t.Fatalf("seed %d, %s: digests differ", seed, name)
			}
			if !slices.EqualFunc(one.List("k"), other.List("k"), func(a, b Entry) bool {
				return a.Key == b.Key && bytes.Equal(a.Value, b.Value) && a.Expires.Equal(b.Expires)
			}) {
				t.Fatalf("seed %d, %s: %v and %v", seed, name, one.List("k"), other.List("k"))
			}
		}
		if changed := one.Merge(one.all()); len(changed) != 0 {
			t.Fatalf("seed %d: merging a store's own entries changed %d of them", seed, len(changed))
		}
	}
}

// TestALoserDoesNotComeBackWhenTheWinnerHasEnded checks invariant 4: the first version is valid for long,
// and its replacement ends soon.
func TestALoserDoesNotComeBackWhenTheWinnerHasEnded(t *testing.T) {
	c := newClock()
	separate, s := open(t, Options{Node: 1, Now: c.now}), open(t, Options{Node: 2, Now: c.now})
	set(t, separate, "ban", "expired", "1", c.now().Add(10*time.Hour))
	set(t, separate, "ban", "deleted", "1", c.now().Add(10*time.Hour))
	set(t, separate, "ban", "unseen", "1", c.now().Add(10*time.Hour))
	s.Merge(separate.all()[:0])
	for _, e := range separate.all() {
		if e.Key != "unseen" {
			s.Merge([]*Version{e})
		}
	}
	c.add(time.Second)
	set(t, s, "ban", "expired", "2", c.now().Add(time.Hour))
	s.Delete("ban", "deleted")
	s.Delete("ban", "unseen")
	for range 9 {
		c.add(time.Hour)
		s.Sweep()
		s.Merge(separate.all())
		if got := len(s.List("ban")); got != 0 && c.now().Sub(newClock().t) > time.Hour+time.Second {
			t.Fatalf("after %v %d entries are back", c.now().Sub(newClock().t), got)
		}
	}
	c.add(Retention)
	s.Sweep()
	if st := s.Stats(); st.Tombstones != 0 {
		t.Errorf("%d tombstones are left", st.Tombstones)
	}
	if s.Root() != 0 {
		t.Error("an empty store has a digest")
	}
}

// TestStampsFromTheFutureAreRefused checks invariant 5.
func TestStampsFromTheFutureAreRefused(t *testing.T) {
	c, ahead := newClock(), newClock()
	ahead.add(2 * MaxAhead)
	s, wrong := open(t, Options{Node: 1, Now: c.now}), open(t, Options{Node: 2, Now: ahead.now})
	set(t, wrong, "ban", "a", "1", time.Time{})
	if changed := s.Merge(wrong.all()); len(changed) != 0 || s.Stats().Refused["ahead"] != 1 {
		t.Errorf("%d accepted, refused %v", len(changed), s.Stats().Refused)
	}
	set(t, s, "ban", "b", "1", time.Time{})
	if f, _ := s.Get("ban", "b"); f.Written.After(c.now()) {
		t.Errorf("our clock was moved to %v", f.Written)
	}
	c.add(MaxAhead)
	if changed := s.Merge(wrong.all()); len(changed) != 1 {
		t.Error("a minute ahead is allowed")
	}
}

// TestMemoryIsBounded checks invariant 6.
func TestMemoryIsBounded(t *testing.T) {
	c := newClock()
	s := open(t, Options{Node: 1, Now: c.now, MaxPerKind: 3, MaxKinds: 2})
	for i := range 3 {
		set(t, s, "a", fmt.Sprint(i), "", time.Time{})
	}
	if err := s.Set("a", "3", nil, time.Time{}); !errors.Is(err, ErrFull) {
		t.Errorf("a fourth: %v", err)
	}
	set(t, s, "a", "2", "new", time.Time{}) // replacing adds no entry
	set(t, s, "b", "0", "", time.Time{})
	if err := s.Set("c", "0", nil, time.Time{}); !errors.Is(err, ErrFull) {
		t.Errorf("a third kind: %v", err)
	}
	for _, bad := range []error{
		s.Set("", "k", nil, time.Time{}),
		s.Set(string(make([]byte, MaxKindLen+1)), "k", nil, time.Time{}),
		s.Set("a", string(make([]byte, MaxKeyLen+1)), nil, time.Time{}),
		s.Set("a", "k", make([]byte, MaxValueLen+1), time.Time{}),
		s.Delete("", "k"),
	} {
		if !errors.Is(bad, ErrSize) {
			t.Errorf("got %v, want ErrSize", bad)
		}
	}
	other := open(t, Options{Node: 2, Now: c.now})
	for i := range 20 {
		set(t, other, "a", fmt.Sprint("x", i), "", time.Time{})
	}
	if changed := s.Merge(other.all()); len(changed) != 3 || s.Stats().Refused["full"] == 0 {
		t.Errorf("%d of 20 accepted in addition to three, refused %v; the limit is 6", len(changed), s.Stats().Refused)
	}
}

func TestWatchersHearEveryChangeOnceAndInOrder(t *testing.T) {
	c := newClock()
	s := open(t, Options{Node: 1, Now: c.now})
	set(t, s, "ban", "there", "0", time.Time{})
	var got []string
	stop := s.Watch("ban", func(changes []Change) {
		for _, ch := range changes {
			got = append(got, fmt.Sprintf("%s=%s %v", ch.Key, ch.Value, ch.Removed))
			if ch.Key == "a" && !ch.Removed {
				set(t, s, "ban", "nested", "1", time.Time{}) // a watcher may write
			}
		}
	})
	set(t, s, "other", "x", "1", time.Time{})
	set(t, s, "ban", "a", "1", c.now().Add(time.Second))
	s.Merge(s.all()) // nothing new
	c.add(time.Second)
	s.Sweep()
	s.Sweep()
	s.Delete("ban", "nested")
	s.Delete("ban", "nested")
	stop()
	set(t, s, "ban", "b", "1", time.Time{})
	want := []string{"there=0 false", "a=1 false", "nested=1 false", "a=1 true", "nested= true"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q\n want %q", got, want)
	}
}

func TestWatchersAndWritersMayMeet(t *testing.T) {
	s := open(t, Options{Node: 1})
	var mu sync.Mutex
	seen := map[string]string{}
	s.Watch("k", func(changes []Change) {
		mu.Lock()
		defer mu.Unlock()
		for _, ch := range changes {
			if ch.Removed {
				delete(seen, ch.Key)
			} else {
				seen[ch.Key] = string(ch.Value)
			}
		}
	})
	var wait sync.WaitGroup
	for w := range 8 {
		wait.Go(func() {
			for i := range 200 {
				key := fmt.Sprint(i % 10)
				if i%7 == 0 {
					s.Delete("k", key)
				} else {
					s.Set("k", key, fmt.Append(nil, w, i), time.Time{})
				}
				s.Get("k", key)
				s.Sweep()
			}
		})
	}
	wait.Wait()
	mu.Lock()
	defer mu.Unlock()
	for i := range 10 {
		key := fmt.Sprint(i)
		if f, ok := s.Get("k", key); ok != (seen[key] != "") || ok && seen[key] != string(f.Value) {
			t.Errorf("%s: watchers have %q, the store has %q", key, seen[key], f.Value)
		}
	}
}

func TestDigestsShowWhereStoresDiffer(t *testing.T) {
	c := newClock()
	a, b := open(t, Options{Node: 1, Now: c.now}), open(t, Options{Node: 2, Now: c.now})
	for i := range 2000 {
		set(t, a, "ban", fmt.Sprint(i), "x", time.Time{})
	}
	b.Merge(a.all())
	if _, n, err := a.Diff(b.AppendDigest(nil)); err != nil || n != 0 || a.Root() != b.Root() {
		t.Fatalf("%d ranges differ between equal stores (%v)", n, err)
	}
	c.add(time.Second)
	set(t, a, "ban", "7", "y", time.Time{})
	b.Delete("ban", "8")
	set(t, b, "ban", "new", "z", time.Time{})
	ranges, n, err := a.Diff(b.AppendDigest(nil))
	if err != nil {
		t.Fatal(err)
	}
	if n == 0 || n > 3 || a.Root() == b.Root() {
		t.Fatalf("%d ranges differ, want up to three", n)
	}
	fromA, fromB := a.VersionsIn(&ranges), b.VersionsIn(&ranges)
	if len(fromA) > 30 {
		t.Errorf("%d entries to send for three differences", len(fromA))
	}
	a.Merge(fromB)
	b.Merge(fromA)
	if a.Root() != b.Root() || value(a, "ban", "7") != "y" || value(b, "ban", "7") != "y" || value(a, "ban", "8") != "-" || value(a, "ban", "new") != "z" {
		t.Error("not repaired")
	}
}

// TestEntriesSurviveARestart checks invariant 7.
func TestEntriesSurviveARestart(t *testing.T) {
	c := newClock()
	path := filepath.Join(t.TempDir(), "facts.snap")
	o := Options{Node: 1, Now: c.now, Path: path}
	s := open(t, o)
	set(t, s, "ban", "a", "1", c.now().Add(time.Hour))
	set(t, s, "ban", "b", "2", time.Time{})
	set(t, s, "ban", "soon", "3", c.now().Add(time.Second))
	s.Delete("ban", "b")
	if err := s.Save(); err != nil {
		t.Fatal(err)
	}
	before, _ := os.Stat(path)
	if err := s.Save(); err != nil {
		t.Fatal(err)
	}
	if after, _ := os.Stat(path); !os.SameFile(before, after) {
		t.Error("written again although nothing changed")
	}
	if before.Mode().Perm() != 0o600 {
		t.Errorf("mode %v", before.Mode())
	}
	c.add(2 * time.Second)
	r := open(t, Options{Node: 2, Now: c.now, Path: path})
	if got := value(r, "ban", "a") + value(r, "ban", "b") + value(r, "ban", "soon"); got != "1--" {
		t.Errorf("after the restart: %s", got)
	}
	if st := r.Stats(); st.Live != 1 || st.Tombstones != 1 {
		t.Errorf("%+v", st)
	}
	// The wall clock is set back by an hour. The entries remain, with new stamps that other nodes accept.
	c.add(-time.Hour)
	r = open(t, Options{Node: 3, Now: c.now, Path: path})
	peer := open(t, Options{Node: 4, Now: c.now})
	peer.Merge(r.all())
	if value(r, "ban", "a") != "1" || value(peer, "ban", "a") != "1" {
		t.Errorf("after the clock went back: %s here, %s at a peer", value(r, "ban", "a"), value(peer, "ban", "a"))
	}
	if names, _ := filepath.Glob(filepath.Join(filepath.Dir(path), "*")); len(names) != 1 {
		t.Errorf("files left: %v", names)
	}
}

func TestADamagedSnapshotIsSetAside(t *testing.T) {
	path := filepath.Join(t.TempDir(), "facts.snap")
	s := open(t, Options{Node: 1, Path: path})
	set(t, s, "ban", "a", "1", time.Time{})
	if err := s.Save(); err != nil {
		t.Fatal(err)
	}
	whole, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	flipped := bytes.Clone(whole)
	flipped[len(flipped)/2] ^= 1
	for name, content := range map[string][]byte{"a bit": flipped, "cut off": whole[:len(whole)-1], "empty": {}, "foreign": []byte("hello, this is some other file")} {
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
		r, err := Open(Options{Node: 1, Path: path})
		if err != nil || len(r.List("ban")) != 0 {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if aside, err := os.ReadFile(path + ".bad"); err != nil || !bytes.Equal(aside, content) {
			t.Errorf("%s: not set aside: %v", name, err)
		}
	}
	if _, err := Open(Options{Path: t.TempDir()}); err == nil {
		t.Error("a directory was read as a snapshot")
	}
}

func TestTheLargestEntryFitsADatagram(t *testing.T) {
	e := &Version{
		Kind: string(make([]byte, MaxKindLen)), Key: string(make([]byte, MaxKeyLen)), Value: make([]byte, MaxValueLen),
		Stamp: Stamp{1<<64 - 1, 1<<64 - 1}, expires: 1<<48 - 1, retainUntil: 1<<48 - 1,
	}
	if n := len(e.Append(nil)); n > 1100 {
		t.Errorf("%d bytes", n)
	}
}

func BenchmarkSet(b *testing.B) {
	s := open(b, Options{Node: 1})
	keys := make([]string, 1000)
	for i := range keys {
		keys[i] = fmt.Sprint("tenant-", i)
	}
	v := make([]byte, 32)
	expires := time.Now().Add(time.Hour)
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		s.Set("ban", keys[i%len(keys)], v, expires)
	}
}

func BenchmarkGet(b *testing.B) {
	s := open(b, Options{Node: 1})
	keys := make([]string, 1000)
	for i := range keys {
		keys[i] = fmt.Sprint("tenant-", i)
		set(b, s, "ban", keys[i], "value", time.Now().Add(time.Hour))
	}
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		s.Get("ban", keys[i%len(keys)])
	}
}

func BenchmarkMergeKnown(b *testing.B) {
	s := open(b, Options{Node: 1})
	set(b, s, "ban", "a", "value", time.Time{})
	all := s.all()
	b.ReportAllocs()
	for b.Loop() {
		s.Merge(all)
	}
}

const day = 24 * time.Hour

// repair sends each store the versions of the ranges in which the two differ, as nodes do.
func repair(t *testing.T, a, b *Store) {
	t.Helper()
	differing, _, err := a.Diff(b.AppendDigest(nil))
	if err != nil {
		t.Fatal(err)
	}
	a.Merge(b.VersionsIn(&differing))
	b.Merge(a.VersionsIn(&differing))
	a.Sweep()
	b.Sweep()
}

func TestANodeThatWasAwayBringsNothingBack(t *testing.T) {
	for _, away := range []time.Duration{time.Hour, 3 * day, 31*day - time.Minute} {
		c := newClock()
		stays, leaves := open(t, Options{Node: 1, Now: c.now}), open(t, Options{Node: 2, Now: c.now})
		for _, key := range []string{"lifted", "shortened", "kept"} {
			set(t, stays, "ban", key, "", c.now().Add(90*day))
		}
		repair(t, stays, leaves)
		set(t, stays, "ban", "shortened", "", c.now().Add(time.Minute))
		if err := stays.Delete("ban", "lifted"); err != nil {
			t.Fatal(err)
		}
		c.add(away)
		stays.Sweep()
		restarted := open(t, Options{Node: 1, Now: c.now})
		if err := restarted.Restore(stays.Encode()); err != nil {
			t.Fatal(err)
		}
		repair(t, restarted, leaves)
		for _, s := range []*Store{restarted, leaves} {
			if got := s.List("ban"); len(got) != 1 || got[0].Key != "kept" || s.Root() != stays.Root() {
				t.Errorf("after %v, node %d has %v and root %x, want %x", away, s.o.Node, got, s.Root(), stays.Root())
			}
		}
	}
}

// A node of 0.11.0 forgets a tombstone after a day, and must then have the same digest.
func TestOldTombstonesAreBoundedAndTakeNoRoom(t *testing.T) {
	c := newClock()
	s := open(t, Options{Node: 1, Now: c.now, MaxPerKind: 3})
	emptyRoot := s.Root()
	for round := range 4 {
		set(t, s, "ban", fmt.Sprint("expires", round), "", c.now().Add(time.Hour))
		for i := range 2 {
			key := fmt.Sprint(round, i)
			set(t, s, "ban", key, "", c.now().Add(90*day))
			if err := s.Delete("ban", key); err != nil {
				t.Fatal(err)
			}
		}
		c.add(day)
		s.Sweep()
		if got, want := s.Stats().Tombstones, min(2*(round+1), 3); got != want || s.Root() != emptyRoot {
			t.Fatalf("day %d: %d tombstones and the root %x, want %d and %x", round, got, s.Root(), want, emptyRoot)
		}
	}
	if oldest := slices.MinFunc(s.all(), compare); oldest.Key != "2 1" {
		t.Errorf("the oldest tombstone is %q, want the third from the end", oldest.Key)
	}
	c.add(30 * day)
	s.Sweep()
	if got := s.Stats().Tombstones; got != 0 {
		t.Errorf("%d tombstones after 31 days", got)
	}
}

package store

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
)

// byNow is an operator who makes a change now. No two changes have the same time.
func byNow() Entry {
	e := by
	e.Time = time.Now()
	for time.Now().UnixMilli() == e.Time.UnixMilli() {
		time.Sleep(100 * time.Microsecond)
	}
	return e
}

// change sets the body of an object; with "" it deletes it.
func change(t *testing.T, s *Store, kind, id, body string) {
	t.Helper()
	var raw json.RawMessage
	if body != "" {
		raw = json.RawMessage(body)
	}
	_, err := s.Put(t.Context(), byNow(), AnyRevision, kind, id, raw)
	noError(t, err)
}

// backUp returns a function that takes the database back to its present state, and then makes some changes, all at once.
func backUp(t *testing.T, s *Store) (restore func(then func(*txn))) {
	t.Helper()
	tables := []string{"objects", "audit", "sequence"}
	noError(t, s.inTransaction(t.Context(), func(tx *txn) {
		for _, table := range tables {
			tx.exec(fmt.Sprintf("CREATE TABLE backup_%s AS SELECT * FROM %[1]s", table))
		}
	}))
	return func(then func(*txn)) {
		t.Helper()
		noError(t, s.inTransaction(t.Context(), func(tx *txn) {
			tx.next() // waits for other writers
			for _, table := range tables {
				tx.exec("DELETE FROM " + table)
				tx.exec(fmt.Sprintf("INSERT INTO %s SELECT * FROM backup_%[1]s", table))
			}
			then(tx)
		}))
	}
}

// startNode follows a database with a file of last known objects, until stop is called or the test ends.
func startNode(t *testing.T, o Options, report func([]Object, bool)) (s *Store, stop func()) {
	t.Helper()
	s = open(t, o)
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { _ = s.Follow(ctx, report) })
	stop = func() {
		cancel()
		running.Wait()
		s.Close()
	}
	t.Cleanup(stop)
	return s, stop
}

func awaitLost(t *testing.T, s *Store, want string) {
	t.Helper()
	testkit.Eventually(t, testkit.Timeout, func() error {
		s.Wake()
		got := ""
		for _, c := range s.LostChanges() {
			got += c.Change
		}
		if got != want {
			return fmt.Errorf("lost changes: %q, want %q", got, want)
		}
		return nil
	})
}

// Invariant 7. The database goes on under the number of the lost change, with another change of the same object.
func TestALostRestrictionIsEnforcedUntilItIsRepeatedOrDiscarded(t *testing.T) {
	long.Test(t)
	const list = `{"name":"","action":"deny","networks":[%s],"reason":""}`
	for _, c := range []struct{ name, kind, before, lost, other, enforced, repeated string }{
		{"revocation", KindKey, `{"hash":"AA=="}`, ``, `{"hash":"AA==","name":"b"}`, ``, ``},
		{
			"rotation", KindKey, `{"hash":"AA=="}`, `{"hash":"AQ=="}`, `{"hash":"AA==","name":"b"}`,
			`{"hash":"AQ==","name":"b"}`, `{"hash":"Ag==","name":"b"}`,
		},
		{
			"suspension", KindTenant, `{}`, `{"suspended":"unpaid"}`, `{"tier":"gold"}`,
			`{"suspended":"unpaid","tier":"gold"}`, `{"suspended":"again"}`,
		},
		{
			"denial", KindAddressList, fmt.Sprintf(list, ``), fmt.Sprintf(list, `"192.0.2.1/32"`),
			fmt.Sprintf(list, `"192.0.2.2/32"`), fmt.Sprintf(list, `"192.0.2.1/32","192.0.2.2/32"`),
			fmt.Sprintf(list, `"192.0.2.2/32","192.0.2.1/32"`),
		},
	} {
		shown := func(body string) string {
			if body == "" {
				return "map[]"
			}
			return "map[x:" + body + "]"
		}
		for _, end := range []string{"repeated", "discarded"} {
			t.Run(c.name+" "+end, func(t *testing.T) {
				dir := t.TempDir()
				url := "sqlite://" + filepath.Join(dir, "db")
				owner := open(t, Options{URL: url})
				change(t, owner, c.kind, "x", c.before)
				restore := backUp(t, owner)
				running, stopped := new(follower), new(follower)
				first := Options{URL: url, File: filepath.Join(dir, "a.json")}
				second := Options{URL: url, File: filepath.Join(dir, "b.json")}
				a, stopA := startNode(t, first, running.take)
				b, stopB := startNode(t, second, stopped.take)
				running.await(t, shown(c.before))
				stopped.await(t, shown(c.before))
				change(t, owner, c.kind, "x", c.lost)
				a.Wake()
				b.Wake()
				running.await(t, shown(c.lost))
				stopped.await(t, shown(c.lost))
				stopB()

				restore(func(tx *txn) { tx.set(byNow(), AnyRevision, c.kind, "x", json.RawMessage(c.other)) })
				awaitLost(t, a, c.name)
				running.await(t, shown(c.enforced))
				stopA()
				a, _ = startNode(t, first, running.take)
				b, _ = startNode(t, second, stopped.take)
				awaitLost(t, a, c.name)
				awaitLost(t, b, c.name)
				running.await(t, shown(c.enforced))
				stopped.await(t, shown(c.enforced))

				want := c.other
				if end == "repeated" {
					want = c.repeated
					change(t, owner, c.kind, "x", want)
				} else {
					if err := owner.Discard(t.Context(), byNow(), c.kind, "x"); !errors.Is(err, ErrAbsent) {
						t.Errorf("a node that has not seen the change discards it: %v", err)
					}
					noError(t, a.Discard(t.Context(), byNow(), c.kind, "x"))
				}
				awaitLost(t, a, "")
				awaitLost(t, b, "")
				running.await(t, shown(want))
				stopped.await(t, shown(want))
			})
		}
	}
}

// The server may fail between the confirmation of a change and the next read.
func TestAConfirmedRevocationIsEnforcedThoughNoNodeHasReadIt(t *testing.T) {
	url := "sqlite://" + filepath.Join(t.TempDir(), "db")
	owner := open(t, Options{URL: url})
	change(t, owner, KindKey, "x", `{}`)
	restore := backUp(t, owner)
	f := new(follower)
	reported, proceed := make(chan struct{}), make(chan struct{})
	pauseOnce := sync.OnceFunc(func() {
		close(reported)
		<-proceed
	})
	s, _ := startNode(t, Options{URL: url}, func(objects []Object, all bool) {
		f.take(objects, all)
		pauseOnce()
	})
	<-reported
	change(t, s, KindKey, "x", "")
	restore(func(tx *txn) { tx.set(byNow(), AnyRevision, KindTier, "gold", json.RawMessage(`1`)) })
	close(proceed)
	awaitLost(t, s, "revocation")
	f.await(t, "map[gold:1]")
}

// The last change is there and has the number that the node knows, but an earlier one differs.
func TestTheDigestFindsAnotherChangeUnderAKnownNumber(t *testing.T) {
	long.Test(t)
	onEachDatabase(t, func(t *testing.T, another func() *Store) {
		s := another()
		s.compareInterval = 0
		put(t, s, "acme", `1`)
		put(t, s, "last", `2`)
		f := follow(t, s)
		f.await(t, "map[acme:1 last:2]")
		if stored, ok := s.storedDigest(t.Context(), 3); !ok || stored.objects != 2 {
			t.Fatalf("the digest is %+v, %t", stored, ok)
		}
		_, err := s.exec(t.Context(), "UPDATE objects SET body = '3', updated_ms = updated_ms + 1 WHERE id = 'acme'")
		noError(t, err)
		f.await(t, "map[acme:3 last:2]")
		testkit.Eventually(t, testkit.Timeout, func() error {
			if stored, _ := s.storedDigest(t.Context(), 3); stored != s.knownDigest() {
				return fmt.Errorf("the database has %+v, the node %+v", stored, s.knownDigest())
			}
			return nil
		})
	})
}

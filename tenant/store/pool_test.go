package store

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
	"sluice/internal/testkit/pgtest"
	"sluice/internal/wait"
)

// process has the two stores of a node.
type process struct {
	policies, usage *Store
}

func openProcess(t *testing.T, url string) process {
	o := Options{URL: url, Pools: new(Pools), Timeout: time.Minute}
	return process{open(t, o), open(t, o)}
}

// sessions counts the connections of others to the database of owner.
func sessions(t *testing.T, owner *Store) (count int) {
	t.Helper()
	const text = `SELECT COUNT(*) FROM pg_stat_activity
		WHERE datname = current_database() AND backend_type = 'client backend' AND pid <> pg_backend_pid()`
	if err := owner.queryRow(t.Context(), text, nil, &count); err != nil {
		t.Fatal(err)
	}
	return count
}

// Fifty nodes, five of them in an upgrade, all write at once and follow a change. The server has its default limit.
func TestFiftyNodesKeepOneConnectionEach(t *testing.T) {
	long.Test(t)
	const processes = 55
	for _, pooled := range []bool{false, true} {
		t.Run(fmt.Sprint("behind a pooler: ", pooled), func(t *testing.T) {
			url := pgtest.Database(t)
			owner := open(t, Options{URL: url})
			put(t, owner, "acme", `1`)
			if pooled {
				url = pgtest.Pooled(t, url)
			}
			var nodes []process
			var followers []*follower
			for range processes {
				n := openProcess(t, url)
				n.policies.pool.turnTime = time.Minute // no call outlasts its turn, however slow the machine is
				f := follow(t, n.policies)
				f.await(t, "map[acme:1]")
				nodes = append(nodes, n)
				followers = append(followers, f)
			}

			var calls sync.WaitGroup
			for i, n := range nodes {
				batch := &UsageBatch{Writer: fmt.Sprint("writer-", i), Node: "gw", Number: 1, State: WriterRunning}
				for _, call := range []func() error{
					func() error { return n.usage.AddUsage(t.Context(), batch) },
					func() error { return n.usage.CloseUsage(t.Context(), 3600) },
					func() error { return n.policies.Touch(t.Context(), map[string]time.Time{"key": time.Now()}) },
				} {
					calls.Go(func() {
						if err := call(); err != nil {
							t.Error(err)
						}
					})
				}
			}
			put(t, nodes[0].policies, "acme", `2`)
			calls.Wait()
			for i, f := range followers {
				f.await(t, "map[acme:2]")
				stats := nodes[i].usage.db.Stats()
				if opened := int64(stats.OpenConnections) + stats.MaxIdleClosed; opened != 1 {
					t.Errorf("process %d has opened %d connections, want 1", i, opened)
				}
			}
			if got := sessions(t, owner); got > processes {
				t.Errorf("the server has %d sessions of %d processes", got, processes)
			}
		})
	}
}

func TestALongCallGetsAConnectionOfItsOwnForItsTime(t *testing.T) {
	long.Test(t)
	url := pgtest.Database(t)
	owner, n := open(t, Options{URL: url}), openProcess(t, url)
	put(t, owner, "acme", `1`)
	f := follow(t, n.policies)
	f.await(t, "map[acme:1]")

	began, finish := make(chan struct{}), make(chan struct{})
	var report sync.WaitGroup
	report.Go(func() {
		err := n.usage.inReadTransaction(t.Context(), func(*txn) {
			close(began)
			_ = wait.For(t.Context(), finish)
		})
		if err != nil {
			t.Error(err)
		}
	})
	<-began
	put(t, owner, "acme", `2`)
	f.await(t, "map[acme:2]")
	close(finish)
	report.Wait()
	testkit.Eventually(t, testkit.Timeout, func() error {
		if got := sessions(t, owner); got != 1 {
			return fmt.Errorf("%d connections are left, want 1", got)
		}
		return nil
	})
}

// Without Follow there is no poll, so only a notification can wake the store.
func TestNotificationsArriveOnTheConnectionThatCallsUse(t *testing.T) {
	long.Test(t)
	url := pgtest.Database(t)
	owner, s := open(t, Options{URL: url}), open(t, Options{URL: url})
	s.pool.turnTime = time.Minute
	put(t, owner, "acme", `1`)
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	var listener sync.WaitGroup
	defer listener.Wait()
	defer cancel()
	woken := func(when string) {
		t.Helper()
		if wait.For(ctx, s.wakeup) != nil {
			t.Fatal("not woken ", when)
		}
	}
	call := func(during func()) {
		t.Helper()
		if err := s.inReadTransaction(ctx, func(*txn) { during() }); err != nil {
			t.Fatal(err)
		}
	}

	call(func() {})
	listener.Go(func() { s.listen(ctx) })
	for range 2 {
		woken("by a new connection")
		put(t, owner, "acme", `2`)
		woken("between calls")
		call(func() { put(t, owner, "acme", `3`) })
		woken("after a call during which the change was made")
		if got := sessions(t, owner); got != 1 {
			t.Fatalf("%d connections, want 1", got)
		}

		_, err := owner.exec(ctx, `SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity
			WHERE datname = current_database() AND pid <> pg_backend_pid()`)
		if err != nil {
			t.Fatal(err)
		}
		call(func() {})
	}
}

func TestAStoreOutlivesTheOneThatSharedItsConnections(t *testing.T) {
	n := openProcess(t, pgtest.Database(t))
	for range 2 {
		if err := n.policies.Close(); err != nil {
			t.Fatal(err)
		}
	}
	put(t, n.usage, "acme", `1`)
	if err := n.usage.Close(); err != nil {
		t.Fatal(err)
	}
	if left := n.usage.db.Stats().OpenConnections; left != 0 {
		t.Errorf("%d connections are open after both stores were closed", left)
	}
}

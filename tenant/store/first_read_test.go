package store

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
	"sluice/internal/testkit/pgtest"
)

// manyObjects is so many that a read takes three pages.
const manyObjects = 2*pageSize + 1

// start records what a process that starts is told, in order.
type start struct {
	*Store

	mu     sync.Mutex
	events []string
}

// prepareStart opens a store. Its file of last known objects, if it has one, has one object.
func prepareStart(t *testing.T, url string, withFile bool) *start {
	t.Helper()
	s, file := new(start), filepath.Join(t.TempDir(), "policies.json")
	if withFile {
		before := &Store{file: file}
		before.updateLastKnown([]Object{{Kind: KindTenant, ID: "t1", Revision: 1, Body: []byte("{}")}}, true)
		noError(t, before.save())
	}
	s.Store = open(t, Options{
		URL: url, File: file, Timeout: time.Minute, Unavailable: func() { s.note("unavailable") },
		State: func(err error) {
			if err == errSlow {
				s.note("slow")
			}
		},
	})
	return s
}

func fillWithMany(t *testing.T, url string) string {
	t.Helper()
	noError(t, open(t, Options{URL: url, Timeout: time.Minute}).inTransaction(t.Context(), func(tx *txn) {
		tx.exec(fmt.Sprintf(`INSERT INTO objects (%s) WITH RECURSIVE c(g) AS (SELECT 1 UNION ALL SELECT g + 1 FROM c WHERE g < %d)
			SELECT 'tenant', 't' || g, g, '{}', 0, '', 0 FROM c`, columns, manyObjects))
		tx.exec(fmt.Sprintf("UPDATE sequence SET n = %d", manyObjects))
	}))
	return url
}

func (s *start) note(event string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.events = append(s.events, event)
}

func (s *start) follow(t *testing.T) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		_ = s.Follow(ctx, func(objects []Object, _ bool) { s.note(fmt.Sprint(len(objects))) }) // it never fails
	})
	t.Cleanup(func() {
		cancel()
		running.Wait()
	})
}

func (s *start) await(t *testing.T, want string) {
	t.Helper()
	testkit.Eventually(t, testkit.Timeout, func() error {
		s.mu.Lock()
		defer s.mu.Unlock()
		if got := strings.Join(s.events, ", "); got != want {
			return fmt.Errorf("the process was told: %s; want: %s", got, want)
		}
		return nil
	})
}

func TestADatabaseThatRespondsIsWaitedFor(t *testing.T) {
	long.Test(t)
	url := fillWithMany(t, "sqlite://"+filepath.Join(t.TempDir(), "store.db"))
	for name, c := range map[string]struct {
		slowAfter time.Duration
		withFile  bool
		want      string
	}{
		"in time":              {time.Hour, true, "10001"},
		"slow":                 {0, true, "1, slow, 10001"},
		"slow, without a file": {0, false, "10001"},
	} {
		t.Run(name, func(t *testing.T) {
			s := prepareStart(t, url, c.withFile)
			s.slowAfter, s.downAfter = c.slowAfter, 0
			s.follow(t)
			s.await(t, c.want)
		})
	}
}

func TestADatabaseThatIsDownDelaysAStartOnlyBriefly(t *testing.T) {
	db := pgtest.Start(t)
	fillWithMany(t, db.URL)
	db.Kill()
	withFile, without := prepareStart(t, db.URL, true), prepareStart(t, db.URL, false)
	withFile.downAfter, without.downAfter = 0, 0
	withFile.follow(t)
	without.follow(t)
	withFile.await(t, "1")
	without.await(t, "unavailable")
	db.Run()
	withFile.await(t, "1, 10001")
	without.await(t, "unavailable, 10001")
}

func TestWhenADatabaseCountsAsDown(t *testing.T) {
	// Each step takes a second: the database fails (f), responds to a new try (r), or nothing happens (.).
	for steps, want := range map[string]time.Duration{
		"ff.f......":        5 * time.Second,
		"......f...":        6 * time.Second, // a try that hangs
		"fr...............": 0,
		"r......fr........": 0,
		"r......f.........": 12 * time.Second,
		"rf.rf.rf.":         6 * time.Second, // it responds, but rejects the read
	} {
		synctest.Test(t, func(t *testing.T) {
			first := firstRead{began: time.Now()}
			defer first.stop()
			var got time.Duration
			s := &Store{downAfter: downAfter, giveUp: sync.OnceFunc(func() { got = time.Since(first.began) })}
			for _, step := range steps {
				switch step {
				case 'f':
					first.fail(s)
				case 'r':
					first.respond()
				}
				synctest.Sleep(time.Second)
			}
			if got != want {
				t.Errorf("%s: down after %v, want %v (0: never)", steps, got, want)
			}
		})
	}
}

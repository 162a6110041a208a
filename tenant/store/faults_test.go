package store

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
	"sluice/internal/testkit/pgtest"
)

// lastState has the last state that was reported.
type lastState struct {
	sync.Mutex
	text string
}

func (s *lastState) take(err error) {
	s.Lock()
	defer s.Unlock()
	s.text = fmt.Sprint(err)
}

// node is a store with a follower and the last state that it reported.
type node struct {
	*Store
	*follower
	lastState
}

// nodeOf starts a node with its own file of last known objects, which has the given ones if there are any.
func nodeOf(t *testing.T, url string, had ...Object) *node {
	t.Helper()
	n := new(node)
	file := filepath.Join(t.TempDir(), "policies.json")
	if len(had) > 0 {
		before := &Store{file: file}
		before.updateLastKnown(had, true)
		if err := before.save(); err != nil {
			t.Fatal(err)
		}
	}
	n.Store = open(t, Options{URL: url, File: file, State: n.take})
	n.follower = follow(t, n.Store)
	return n
}

func (n *node) take(err error) { n.lastState.take(err) }

// says waits until the node reports text and has these objects.
func (n *node) says(t *testing.T, text, objects string) {
	t.Helper()
	testkit.Eventually(t, testkit.Timeout, func() error {
		n.Wake() // the test does not wait as long as a node would
		n.probeNow.Send()
		n.lastState.Lock()
		got := n.text
		n.lastState.Unlock()
		if !strings.Contains(got, text) {
			return fmt.Errorf("it says %q, want %q", got, text)
		}
		return nil
	})
	n.await(t, objects)
}

// Whatever a server responds, the current policies stay, the operator gets the server's message, and everything
// works again when the cause is gone. Nodes have a role that cannot create tables.
func TestAnErrorNeverReplacesKnownPolicies(t *testing.T) {
	long.Test(t)
	url := pgtest.Database(t)
	owner := open(t, Options{URL: url})
	put(t, owner, "acme", `0`)
	operator, role := session(t, owner)
	url = strings.Replace(url, "sluice@", role+"@", 1)
	const tables = " ON ALL TABLES IN SCHEMA public "
	operator("CREATE ROLE %[1]s LOGIN", "GRANT SELECT, INSERT, UPDATE, DELETE"+tables+"TO %[1]s",
		"ALTER ROLE %[1]s SET lock_timeout = '50ms'")
	const (
		reads   = "cannot be read"
		changes = "rejects changes"
	)
	for _, c := range []struct {
		name        string
		fault, cure []string // statements of an operator, in one session
		kind, says  string
	}{
		{
			"objects locked",
			[]string{"BEGIN", "LOCK objects"},
			[]string{"ROLLBACK"},
			reads, "lock timeout",
		},
		{
			"sequence locked",
			[]string{"BEGIN", "LOCK sequence"},
			[]string{"ROLLBACK"},
			reads, "lock timeout",
		},
		{
			"sluice_schema locked",
			[]string{"BEGIN", "LOCK sluice_schema"},
			[]string{"ROLLBACK"},
			reads, "lock timeout",
		},
		{
			"audit locked",
			[]string{"BEGIN", "LOCK audit"},
			[]string{"ROLLBACK"},
			changes, "lock timeout",
		},
		{
			"key_use locked",
			[]string{"BEGIN", "LOCK key_use"},
			[]string{"ROLLBACK"},
			changes, "lock timeout",
		},
		{
			"a column gone",
			[]string{"ALTER TABLE objects RENAME updated_by TO u"},
			[]string{"ALTER TABLE objects RENAME u TO updated_by"},
			reads, `column "updated_by" does not exist`,
		},
		{
			"a table gone",
			[]string{"ALTER TABLE objects RENAME TO o"},
			[]string{"ALTER TABLE o RENAME TO objects"},
			reads, `relation "objects" does not exist`,
		},
		{
			"a table empty",
			[]string{"CREATE TABLE s AS SELECT * FROM sequence", "DELETE FROM sequence"},
			[]string{"INSERT INTO sequence SELECT * FROM s"},
			reads, "not complete",
		},
		{
			"no right to read",
			[]string{"REVOKE SELECT ON objects FROM %[1]s"},
			[]string{"GRANT SELECT ON objects TO %[1]s"},
			reads, "permission denied for table objects",
		},
		{
			"no right to change",
			[]string{"REVOKE INSERT, UPDATE, DELETE" + tables + "FROM %[1]s"},
			[]string{"GRANT INSERT, UPDATE, DELETE" + tables + "TO %[1]s"},
			changes, "permission denied for table",
		},
		{
			"no right to the schema",
			[]string{"REVOKE USAGE ON SCHEMA public FROM public"},
			[]string{"GRANT USAGE ON SCHEMA public TO public"},
			reads, "",
		},
		{
			"a newer schema",
			[]string{"INSERT INTO sluice_schema VALUES (99, 99)"},
			[]string{"DELETE FROM sluice_schema WHERE version = 99"},
			reads, fmt.Sprintf("has version 99, and this sluice knows %d; upgrade this node", schemaVersion),
		},
		{
			"an older schema",
			[]string{"DELETE FROM sluice_schema WHERE version > 4"},
			[]string{fmt.Sprintf("INSERT INTO sluice_schema VALUES (%d, 6)", schemaVersion)},
			reads, "cannot be brought from version 4 to ",
		},
		{
			"read-only",
			[]string{"ALTER DATABASE %[1]s SET default_transaction_read_only = on", hangUp},
			[]string{"SET default_transaction_read_only = off",
				"ALTER DATABASE %[1]s RESET default_transaction_read_only"},
			changes, "read-only transaction",
		},
		{
			"too many connections",
			[]string{"ALTER ROLE %[1]s CONNECTION LIMIT 0", hangUp},
			[]string{"ALTER ROLE %[1]s CONNECTION LIMIT -1"},
			reads, "too many connections",
		},
		{
			"no right to log in",
			[]string{"ALTER ROLE %[1]s NOLOGIN", hangUp},
			[]string{"ALTER ROLE %[1]s LOGIN"},
			reads, "not permitted to log in",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			first := put(t, owner, "acme", `1`)
			running := nodeOf(t, url)
			running.says(t, "<nil>", "map[acme:1]")

			operator(c.fault...)
			starting, bare := nodeOf(t, url, first), nodeOf(t, url)
			starting.says(t, c.kind, "map[acme:1]")
			starting.says(t, c.says, "map[acme:1]")
			running.says(t, "", "map[acme:1]")
			if starting.Up() {
				t.Error("it says that all is well")
			}
			if bare.says(t, c.kind, map[string]string{reads: "map[]", changes: "map[acme:1]"}[c.kind]); c.kind == reads {
				if bare.calls > 0 {
					t.Error("a node that knows nothing says that there is nothing")
				}
				if list, err := bare.List(t.Context(), Query{Kind: KindTenant, Limit: 9}); err == nil && len(list) == 0 {
					t.Error("it does not know whether there are tenants, and lists none")
				}
			}

			operator(c.cure...)
			put(t, owner, "globex", `2`)
			for _, n := range []*node{running, starting, bare} {
				n.says(t, "<nil>", "map[acme:1 globex:2]")
			}
			if _, err := running.Put(t.Context(), by, AnyRevision, KindTenant, "acme", json.RawMessage(`3`)); err != nil {
				t.Error(err)
			}
			starting.says(t, "<nil>", "map[acme:3 globex:2]")
			if _, err := owner.Put(t.Context(), by, AnyRevision, KindTenant, "globex", nil); err != nil {
				t.Fatal(err)
			}
		})
	}
}

// After a failover, connections that were opened before it still lead to a server that only reads.
func TestAChangeDoesNotFailOnASessionThatOnlyReads(t *testing.T) {
	url := pgtest.Database(t)
	owner, s := open(t, Options{URL: url}), open(t, Options{URL: url})
	put(t, owner, "acme", `1`)
	operator, _ := session(t, owner)
	operator("ALTER DATABASE %[1]s SET default_transaction_read_only = on")
	if _, err := s.Get(t.Context(), KindTenant, "acme"); err != nil { // opens a connection
		t.Fatal(err)
	}
	operator("SET default_transaction_read_only = off", "ALTER DATABASE %[1]s RESET default_transaction_read_only")
	put(t, s, "acme", `2`)
}

// hangUp ends the connections of nodes, so that new ones get the role's new settings.
const hangUp = "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = '%[1]s'"

// session returns a function that runs statements as the owner of a database, in one session, and the name of
// the database, which replaces %[1]s in them.
func session(t *testing.T, owner *Store) (run func(statements ...string), name string) {
	t.Helper()
	conn, err := owner.db.Conn(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	if err := conn.QueryRowContext(t.Context(), "SELECT current_database()").Scan(&name); err != nil {
		t.Fatal(err)
	}
	return func(statements ...string) {
		t.Helper()
		for _, s := range statements {
			if _, err := conn.ExecContext(context.Background(), strings.ReplaceAll(s, "%[1]s", name)); err != nil {
				t.Fatalf("%s: %v", s, err)
			}
		}
	}, name
}

// A newer schema may say that nodes of this version still work.
func TestANewerSchemaMayAdmitOlderNodes(t *testing.T) {
	long.Test(t)
	onEachDatabase(t, func(t *testing.T, another func() *Store) {
		s := another()
		put(t, s, "acme", `1`)
		var needs int
		if err := s.queryRow(t.Context(), "SELECT MAX(needs) FROM sluice_schema", nil, &needs); needs != 6 || err != nil {
			t.Errorf("nodes that know version 6 must work with this schema, but it needs %d: %v", needs, err)
		}
		if _, err := s.db.ExecContext(t.Context(), "INSERT INTO sluice_schema VALUES (98, 8)"); err != nil {
			t.Fatal(err)
		}
		f := follow(t, another())
		put(t, another(), "globex", `2`)
		f.await(t, "map[acme:1 globex:2]")
		if _, err := s.db.ExecContext(t.Context(), "INSERT INTO sluice_schema VALUES (99, 99)"); err != nil {
			t.Fatal(err)
		}
		_, err := another().Put(t.Context(), by, AnyRevision, KindTenant, "acme", nil)
		if !errors.Is(err, ErrDown) || !strings.Contains(Explain(err), "version 99") {
			t.Error(err)
		}
	})
}

// A SQLite file that is damaged or locked.
func TestAFailingFileReplacesNoPolicies(t *testing.T) {
	long.Test(t)
	file := filepath.Join(t.TempDir(), "s.db")
	url := "sqlite://" + file
	owner := open(t, Options{URL: url})
	first := put(t, owner, "acme", `1`)
	if _, err := owner.db.ExecContext(t.Context(), "PRAGMA wal_checkpoint(TRUNCATE)"); err != nil {
		t.Fatal(err)
	}
	owner.Close()
	good, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, make([]byte, len(good)), 0o600); err != nil {
		t.Fatal(err)
	}
	n := nodeOf(t, url, first)
	n.says(t, "not a database", "map[acme:1]")
	if err := os.WriteFile(file+".new", good, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(file+".new", file); err != nil {
		t.Fatal(err)
	}
	n.says(t, "<nil>", "map[acme:1]")

	other, err := sql.Open("sqlite", file+"?_pragma=busy_timeout(60000)") // another process that keeps its lock
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	tx, err := other.Conn(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if _, err := tx.ExecContext(t.Context(), "BEGIN IMMEDIATE"); err != nil {
		t.Fatal(err)
	}
	n.says(t, "rejects changes: database is locked", "map[acme:1]")
	if _, err := tx.ExecContext(t.Context(), "ROLLBACK"); err != nil {
		t.Fatal(err)
	}
	n.says(t, "<nil>", "map[acme:1]")
}

// Network faults of open and new connections.
func TestAFailingNetworkReplacesNoPolicies(t *testing.T) {
	long.Test(t)
	url := pgtest.Database(t)
	owner := open(t, Options{URL: url})
	put(t, owner, "acme", `0`)
	host := strings.Split(strings.Split(url, "@")[1], "/")[0]
	network := testkit.StartFaultProxy(t, host)
	n := nodeOf(t, strings.Replace(url, host, network.Addr, 1))
	n.says(t, "<nil>", "map[acme:0]")
	for i, fault := range []testkit.Fault{testkit.Refuse, testkit.Close, testkit.Blackhole} {
		network.Set(fault)
		n.says(t, "does not answer", fmt.Sprintf("map[acme:%d]", i))
		put(t, owner, "acme", fmt.Sprint(i+1))
		network.Set(testkit.Pass)
		n.says(t, "<nil>", fmt.Sprintf("map[acme:%d]", i+1))
	}
	network.Delay(200 * time.Millisecond) // slower than a link across an ocean
	put(t, owner, "acme", `9`)
	n.says(t, "<nil>", "map[acme:9]")
	if _, err := n.Put(t.Context(), by, AnyRevision, KindTenant, "acme", json.RawMessage(`10`)); err != nil {
		t.Error(err)
	}

	// With a round trip for each, these would not end in time.
	used := map[string]time.Time{}
	var bans []Object
	for i := range 40 {
		used[fmt.Sprint("key", i)] = time.Now()
		bans = append(bans, Object{Kind: "ban", ID: fmt.Sprint("ban", i), Body: json.RawMessage(`1`)})
	}
	if err := n.Touch(t.Context(), used); err != nil {
		t.Errorf("the uses of 40 keys: %v", err)
	}
	if err := n.Mirror(t.Context(), bans); err != nil {
		t.Errorf("40 bans: %v", err)
	}
}

// Many objects are read in several parts.
func TestAllPartsAreRead(t *testing.T) {
	onEachDatabase(t, func(t *testing.T, another func() *Store) {
		s := another()
		put(t, s, "acme", `1`)
		const more = 2 * pageSize
		for _, statement := range []string{
			fmt.Sprintf(`INSERT INTO objects (%s) WITH RECURSIVE c(g) AS (SELECT 100 UNION ALL SELECT g + 1 FROM c WHERE g < %d)
				SELECT 'tenant', 't' || g, g, '{}', 0, '', 0 FROM c`, columns, 99+more),
			fmt.Sprintf("UPDATE sequence SET n = %d", 99+more),
		} {
			if _, err := s.db.ExecContext(t.Context(), statement); err != nil {
				t.Fatal(err)
			}
		}
		list, err := another().allObjects(t.Context())
		if len(list) != more+1 || err != nil {
			t.Errorf("%d objects, %v; want %d", len(list), err, more+1)
		}
	})
}

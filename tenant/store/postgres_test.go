package store

import (
	"bytes"
	"crypto/tls"
	"fmt"
	"math/rand/v2"
	"net/url"
	"strings"
	"testing"
	"time"

	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
	"sluice/internal/testkit/pgtest"
)

// vanishInChange lets a node take the lock of all changes and lose its network. The server is not told.
func vanishInChange(t *testing.T, address string) {
	t.Helper()
	u := must.Get(url.Parse(address))
	network := testkit.StartFaultProxy(t, u.Host)
	u.Host = network.Addr
	s := open(t, Options{URL: u.String(), Timeout: 500 * time.Millisecond})
	testkit.Eventually(t, testkit.Timeout, func() error { // on a slow machine the call may end before it has the lock
		locked := false
		err := s.change(t.Context(), func(tx *txn) {
			locked = tx.next() > 0
			if locked {
				network.Set(testkit.Blackhole)
			}
		})
		if !locked {
			return fmt.Errorf("it did not get the lock: %w", err)
		}
		return nil
	})
}

func TestANodeThatVanishesInAChangeDoesNotBlockOthers(t *testing.T) {
	long.Test(t)
	address := pgtest.Database(t)
	s := open(t, Options{URL: address})
	put(t, s, "acme", `1`)
	vanishInChange(t, address)
	put(t, s, "acme", `2`)
}

func TestAPublishedDatabaseIsMigratedAndChanged(t *testing.T) {
	for _, version := range []int{0, 6, 8} {
		s := open(t, Options{URL: pgtest.Database(t)})
		if version > 0 {
			makeSchema(t, s, version)
		}
		operator, _ := session(t, s)
		operator("CREATE PUBLICATION everything FOR ALL TABLES")
		put(t, s, "acme", `1`)
		noError(t, s.migrationTrouble())
		tables, err := query(t.Context(), s, func(name *string) []any { return []any{name} },
			"SELECT tablename FROM pg_publication_tables")
		if err != nil || len(tables) < 10 {
			t.Fatalf("published tables: %v, %v", tables, err)
		}
		for _, table := range tables {
			operator("DELETE FROM " + table + " WHERE FALSE") // fails without a replica identity
		}
	}
}

// pg_dump holds these locks until it ends.
func TestPoliciesAreChangedWhileABackupKeepsTheMigrationWaiting(t *testing.T) {
	long.Test(t)
	address := pgtest.Database(t)
	owner := open(t, Options{URL: address})
	makeSchema(t, owner, 7)
	backup, _ := session(t, owner)
	backup("BEGIN", "LOCK sluice_schema, sequence, objects, audit, usage_queue IN ACCESS SHARE MODE")
	n := new(node)
	n.Store = open(t, Options{URL: address, State: n.take})
	n.migrationRetry = 0
	n.follower = follow(t, n.Store)
	put(t, n.Store, "acme", `1`)
	n.says(t, "the migration of the database waits: its schema cannot be brought from version 7", "map[acme:1]")
	if _, err := n.Exports(t.Context()); err == nil || !strings.Contains(Explain(err), "lock timeout") {
		t.Errorf("a call that needs the migration: %v", err)
	}
	backup("COMMIT")
	n.says(t, "<nil>", "map[acme:1]")
	_, err := n.Exports(t.Context())
	noError(t, err)
}

func TestBytesAreReadInBothOutputFormats(t *testing.T) {
	address := pgtest.Database(t)
	random := rand.New(rand.NewPCG(1, 2))
	for _, format := range []string{"hex", "escape"} {
		s := open(t, Options{URL: address + "&bytea_output=" + format})
		for size := range 100 {
			sent := make([]byte, size)
			for i := range sent {
				sent[i] = []byte{'\\', 'x', '1', byte(random.Uint32())}[random.IntN(4)]
			}
			var got []byte
			err := s.queryRow(t.Context(), "SELECT CAST($1 AS BYTEA)", []any{sent}, &got)
			if err != nil || !bytes.Equal(got, sent) {
				t.Fatalf("%s: sent %q, got %q, %v", format, sent, got, err)
			}
		}
	}
	for _, damaged := range []string{`\`, `\12`, `\400`, `\abc`} {
		if got, err := unescapeBytea([]byte(damaged)); err == nil {
			t.Errorf("%s is read as %q", damaged, got)
		}
	}
}

// The parameters are from "Parameter Key Words" in PostgreSQL's manual.
func TestAURLOfPsqlWorksOrIsReportedByTheCheck(t *testing.T) {
	address := pgtest.Database(t)
	for _, more := range []string{
		"keepalives=1&keepalives_idle=30&keepalives_interval=5&keepalives_count=3", "keepalives=0", "tcp_user_timeout=9000",
		"gssencmode=disable&gsslib=gssapi", "ssl_min_protocol_version=TLSv1.2&sslcompression=0", "client_encoding=auto",
		"host=db.invalid&hostaddr=127.0.0.1", "fallback_application_name=gateway", "load_balance_hosts=random",
		"target_session_attrs=prefer-standby",
	} {
		noError(t, CheckURL(address+"&"+more))
		if _, err := open(t, Options{URL: address + "&" + more}).Policies(t.Context()); err != nil {
			t.Errorf("%s: %v", more, err)
		}
	}
	for _, more := range []string{
		"gssencmode=require", "sslcrl=list.pem", "requirepeer=postgres", "requiressl=1", "keepalives_idle=soon",
		"hostaddr=db", "hostaddr=127.0.0.1,127.0.0.2", "ssl_max_protocol_version=TLSv1.1", "ssl_min_protocol_version=3",
	} {
		name, _, _ := strings.Cut(more, "=")
		if err := CheckURL(address + "&" + more); err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("%s: %v, want an error that names it", more, err)
		}
	}
}

func TestAnAddressKeepsTheNameForTheCertificate(t *testing.T) {
	hosts, err := parsePostgresURL(
		"postgres://u@one,two/d?hostaddr=192.0.2.1,192.0.2.2&sslmode=verify-full&ssl_min_protocol_version=TLSv1.3")
	if err != nil || len(hosts) != 2 {
		t.Fatal(hosts, err)
	}
	if h := hosts[1]; h.Host != "192.0.2.2" || h.TLSConfig.ServerName != "two" || h.TLSConfig.MinVersion != tls.VersionTLS13 {
		t.Errorf("the second host is %s, with %+v", h.Host, h.TLSConfig)
	}
}

// One after the other, each silent host would take the call's whole time.
func TestSilentHostsDoNotUseUpACall(t *testing.T) {
	long.Test(t)
	u := must.Get(url.Parse(pgtest.Database(t)))
	silent := testkit.StartFaultProxy(t, u.Host)
	silent.Set(testkit.Blackhole)
	address := fmt.Sprintf("postgres://sluice@%s,%[1]s,%s%s?sslmode=disable&connect_timeout=60&target_session_attrs=read-write",
		silent.Addr, u.Host, u.Path)
	put(t, open(t, Options{URL: address, Timeout: time.Minute}), "acme", `1`)
}

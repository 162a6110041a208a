package store

import (
	"context"
	"crypto/rand"
	"embed"
	"fmt"
	"strings"
	"time"
)

// migrations are N.sql, for both databases, and N.DIALECT.sql, for one of them.
//
// Nodes refuse a newer schema, unless the column needs of sluice_schema says that they still work with it: it has
// the lowest version that a node must know. A migration with which older nodes cannot work must raise it.
//
//go:embed migrations/*.sql
var migrations embed.FS

const (
	// schemaVersion is the number of the last migration.
	schemaVersion = 10
	// schemaUsable is the lowest version with which nodes can read and change policies. While a migration has to wait,
	// only the calls fail that name one of its tables or columns. A migration that policies need must raise it.
	schemaUsable = 5
	// schemaNamed is the lowest version in which a database has a name: see [Store.UsageID].
	schemaNamed = 7
)

// migrationRetry is the time between two tries of a migration that has failed.
const migrationRetry = 10 * time.Second

// postponement says why the schema is older than this version's.
type postponement struct {
	err error
	at  time.Time
}

// migrationLock is the key of PostgreSQL's advisory lock: "sluice".
const migrationLock = 0x736c75696365

var errTablesGone = &databaseError{"its tables are gone, so restore a backup. Without one, restart a node to make " +
	"empty tables; all API keys then get 401 on all nodes until you run sluice cluster policy-copy restore", nil}

// ensureSchema checks that the schema is usable. It migrates only when necessary, because that needs rights that a
// node may not have. A migration that has failed is tried again before a later change.
func (s *Store) ensureSchema(ctx context.Context, changes bool) error {
	seen := s.schema.Load()
	last := s.postponed.Load()
	retryDue := changes && (last == nil || time.Since(last.at) >= s.migrationRetry)
	if seen >= schemaVersion || (seen >= schemaUsable && !retryDue) {
		return nil
	}
	var postponed *postponement
	hadTables := s.schemaSeen.Load() // before the query, or tables that another call makes meanwhile would seem gone
	tx := &txn{ctx: ctx, db: s.db}
	have := s.version(tx)
	switch {
	case tx.err != nil:
		return tx.err
	case have == 0 && hadTables: // for example while a backup is being restored
		return errTablesGone
	case have > schemaVersion:
		var needs int64 // the lowest version that it requires of nodes
		tx.row("SELECT MAX(needs) FROM sluice_schema", nil, &needs)
		if tx.err != nil || needs > schemaVersion {
			text := "its schema has version %d, and this sluice knows %d; upgrade this node"
			return &databaseError{fmt.Sprintf(text, have, schemaVersion), nil}
		}
	case have < schemaVersion:
		err := s.migrate(ctx, have)
		switch {
		case err == nil:
			have = schemaVersion
		case have < schemaUsable:
			return err
		default:
			postponed = &postponement{err: err, at: time.Now()}
		}
	}
	s.postponed.Store(postponed)
	s.schemaSeen.Store(true)
	s.schema.Store(have)
	return nil
}

// migrationTrouble returns why the schema is not this version's yet, or nil.
func (s *Store) migrationTrouble() error {
	if postponed := s.postponed.Load(); postponed != nil {
		return postponed.err
	}
	return nil
}

// version returns the version of the schema; 0: there is none yet.
func (s *Store) version(tx *txn) (have int64) {
	there := s.byDialect("SELECT COUNT(*) FROM sqlite_master WHERE name = 'sluice_schema'",
		"SELECT COUNT(to_regclass('sluice_schema'))")
	tx.row(there, nil, &have)
	if have > 0 {
		tx.row(versionQuery, nil, &have)
	}
	return have
}

const versionQuery = "SELECT COALESCE(MAX(version), 0) FROM sluice_schema"

// migrate updates the schema, one node at a time. It had the version from at the last look.
func (s *Store) migrate(ctx context.Context, from int64) error {
	begun, err := s.db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer begun.Rollback() // after Commit it does nothing
	tx := &txn{ctx: ctx, db: begun}
	if s.postgres {
		s.lockForMigration(tx, from)
	}
	if from == 0 && tx.err == nil {
		if tx.exec("CREATE TABLE IF NOT EXISTS sluice_schema (version BIGINT NOT NULL)"); tx.err != nil {
			return &databaseError{"its tables cannot be made", tx.err}
		}
	}
	have := from
	tx.row(versionQuery, nil, &have)
	if s.postgres && have < 9 { // first, because migration 7 updates this table, which may be published already
		tx.exec("ALTER TABLE sluice_schema REPLICA IDENTITY FULL")
	}
	for next := have + 1; next <= schemaVersion; next++ {
		s.step(tx, int(next))
		tx.exec("INSERT INTO sluice_schema (version) VALUES ($1)", next)
	}
	tx.exec(nameDatabase, rand.Text())
	if tx.err != nil {
		return &databaseError{fmt.Sprintf("its schema cannot be brought from version %d to %d", have, schemaVersion), tx.err}
	}
	return begun.Commit()
}

// lockForMigration waits for other nodes that migrate. From then on the transaction hardly waits for locks: a backup
// holds them for hours, and all statements of all nodes queue behind an ALTER TABLE that waits.
func (s *Store) lockForMigration(tx *txn, from int64) {
	s.limitAbandoned(tx)
	if from >= schemaUsable { // the call can go on without the migration, and needs time for that
		tx.exec(fmt.Sprint("SET LOCAL lock_timeout = ", s.timeout.Milliseconds()/3))
	}
	tx.exec("SELECT pg_advisory_xact_lock($1)", migrationLock)
	tx.exec("SET LOCAL lock_timeout = '250ms'")
}

// step runs migration n.
func (s *Store) step(tx *txn, n int) {
	for _, name := range []string{fmt.Sprint(n), fmt.Sprint(n, ".", s.Dialect())} {
		text, _ := migrations.ReadFile("migrations/" + name + ".sql") // either may be absent
		for statement := range strings.SplitSeq(string(text), ";\n") {
			if strings.TrimSpace(statement) != "" {
				tx.exec(statement)
			}
		}
	}
}

package store

import (
	"context"
	"database/sql"
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"strings"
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
	schemaVersion = 7
	// schemaReadable is the lowest version from which nodes can read all policies. It is enough for that while no
	// node can migrate.
	schemaReadable = 5
)

// migrationLock is the key of PostgreSQL's advisory lock: "sluice".
const migrationLock = 0x736c75696365

// ensureSchema checks that the schema can be read and, if changes is set, written. It migrates only when
// necessary, because that needs rights that a node may not have.
func (s *Store) ensureSchema(ctx context.Context, changes bool) error {
	seen := s.schema.Load()
	if seen >= schemaVersion || seen >= schemaReadable && !changes {
		return nil
	}
	have, err := s.version(ctx)
	switch {
	case err != nil:
		return err
	case have == 0 && s.schemaSeen.Load(): // for example while a backup is being restored
		return &databaseError{"its tables are gone; restore them, or start this node again to make new ones", nil}
	case have > schemaVersion:
		if needs, err := s.minVersion(ctx); err != nil || needs > schemaVersion {
			text := "its schema has version %d, and this sluice knows %d; upgrade this node"
			return &databaseError{fmt.Sprintf(text, have, schemaVersion), nil}
		}
	case have < schemaVersion:
		err := s.migrate(ctx, have == 0)
		if err == nil {
			have = schemaVersion
		} else if have < schemaReadable || changes {
			return err
		}
	}
	s.schemaSeen.Store(true)
	s.schema.Store(have)
	return nil
}

// version returns the version of the schema; 0: there is none yet.
func (s *Store) version(ctx context.Context) (have int64, err error) {
	there := s.pick("SELECT COUNT(*) FROM sqlite_master WHERE name = 'sluice_schema'",
		"SELECT COUNT(to_regclass('sluice_schema'))")
	if err = s.db.QueryRowContext(ctx, there).Scan(&have); err != nil || have == 0 {
		return 0, err
	}
	err = s.db.QueryRowContext(ctx, "SELECT COALESCE(MAX(version), 0) FROM sluice_schema").Scan(&have)
	return have, err
}

// minVersion returns the lowest version that a newer schema requires of nodes.
func (s *Store) minVersion(ctx context.Context) (version int64, err error) {
	err = s.db.QueryRowContext(ctx, "SELECT MAX(needs) FROM sluice_schema").Scan(&version)
	return version, err
}

// migrate updates the schema, one node at a time. anew says that there was none.
func (s *Store) migrate(ctx context.Context, anew bool) error {
	tx, err := s.db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer tx.Rollback() //nolint:errcheck // after Commit it does nothing
	if s.postgres {
		if _, err := tx.ExecContext(ctx, "SELECT pg_advisory_xact_lock($1)", migrationLock); err != nil {
			return err
		}
	}
	if anew {
		if _, err := tx.ExecContext(ctx, "CREATE TABLE IF NOT EXISTS sluice_schema (version BIGINT NOT NULL)"); err != nil {
			return &databaseError{"its tables cannot be made", err}
		}
	}
	var have int
	if err := tx.QueryRowContext(ctx, "SELECT COALESCE(MAX(version), 0) FROM sluice_schema").Scan(&have); err != nil {
		return err
	}
	for next := have + 1; next <= schemaVersion; next++ {
		if err := s.step(ctx, tx, next); err != nil {
			return &databaseError{fmt.Sprintf("its schema cannot be brought from version %d to %d", have, next), err}
		}
		if _, err := tx.ExecContext(ctx, "INSERT INTO sluice_schema (version) VALUES ($1)", next); err != nil {
			return err
		}
	}
	return tx.Commit()
}

// step runs migration n.
func (s *Store) step(ctx context.Context, tx *sql.Tx, n int) error {
	for _, name := range []string{fmt.Sprint(n), fmt.Sprint(n, ".", s.Dialect())} {
		text, err := fs.ReadFile(migrations, "migrations/"+name+".sql")
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return err
		}
		for statement := range strings.SplitSeq(string(text), ";\n") {
			if strings.TrimSpace(statement) == "" {
				continue
			}
			if _, err := tx.ExecContext(ctx, statement); err != nil {
				return err
			}
		}
	}
	return nil
}

package store

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"time"

	"sluice/telemetry/usage"

	"github.com/jackc/pgx/v5/pgconn"
	"modernc.org/sqlite"
	sqlite3 "modernc.org/sqlite/lib"
)

// call runs f, which has no effect when it fails, until it gets a response or the timeout has passed. Before, it
// makes sure that the schema fits. When a change fails because of the database, call triggers a check of the
// database.
func (s *Store) call(caller context.Context, changes bool, f func(*txn)) error {
	if s.db == nil {
		return ErrNoDatabase
	}
	ctx, cancel := context.WithTimeout(caller, s.timeout)
	defer cancel()
	defer func(began time.Time) { s.took(time.Since(began)) }(time.Now())
	attempt := func() error {
		if err := s.ensureSchema(ctx, changes); err != nil {
			return err
		}
		tx := &txn{ctx: ctx, db: s.db}
		f(tx)
		if isMissingColumn(tx.err) {
			s.schema.Store(0) // a backup of an earlier version was restored, so the next call migrates it
			tx.err = cmp.Or(s.migrationTrouble(), tx.err)
		}
		if isReadOnly(tx.err) {
			s.pool.closeIdleConns()
		}
		return tx.err
	}
	err := s.pool.inTurn(ctx, func() error { return retry(ctx, attempt) })
	err = s.classify(caller, err)
	if changes && errors.Is(err, ErrDown) {
		s.probeNow.Send()
	}
	return err
}

// inTransaction calls f in a transaction, which is committed when f succeeds.
func (s *Store) inTransaction(ctx context.Context, f func(*txn)) error {
	return s.transact(ctx, &sql.TxOptions{}, f)
}

// inReadTransaction calls f in a transaction that only reads, and sees no later changes. f may be called
// again.
func (s *Store) inReadTransaction(ctx context.Context, f func(*txn)) error {
	options := &sql.TxOptions{ReadOnly: true}
	if s.postgres {
		options.Isolation = sql.LevelRepeatableRead
	}
	return s.transact(ctx, options, f)
}

func (s *Store) transact(ctx context.Context, options *sql.TxOptions, f func(*txn)) error {
	return s.call(ctx, !options.ReadOnly, func(tx *txn) {
		begun, err := s.db.BeginTx(tx.ctx, options)
		if err != nil {
			tx.err = err
			return
		}
		tx.db = begun
		defer begun.Rollback() // after Commit it does nothing
		s.limitAbandoned(tx)
		f(tx)
		if tx.err != nil || options.ReadOnly {
			return
		}
		tx.err = begun.Commit()
		if tx.err != nil && publicText(tx.err) == noResponse {
			tx.err = fmt.Errorf("%w: %w", errUncertain, tx.err)
		}
	})
}

// limitAbandoned makes PostgreSQL end the transaction, and free its locks, if this node vanishes in its middle. By
// default that takes two hours. The settings of TCP are for a node that vanishes in the middle of a statement. All
// are local to the transaction, because a pooler gives the session to others afterwards.
func (s *Store) limitAbandoned(tx *txn) {
	if !s.postgres {
		return
	}
	idle := min(s.timeout, time.Minute)
	tx.exec(fmt.Sprintf(`SET LOCAL idle_in_transaction_session_timeout = %d; SET LOCAL tcp_user_timeout = '30s';
		SET LOCAL tcp_keepalives_idle = 10; SET LOCAL tcp_keepalives_interval = 5; SET LOCAL tcp_keepalives_count = 4`,
		idle.Milliseconds()))
}

// exec runs a statement in its own transaction, and returns how many rows it changed.
func (s *Store) exec(ctx context.Context, text string, args ...any) (rows int64, err error) {
	err = s.call(ctx, true, func(tx *txn) { rows = tx.exec(text, args...) })
	return rows, err
}

// query is allRows as a call of its own.
func query[T any](
	ctx context.Context, s *Store, fields func(*T) []any, text string, args ...any,
) (list []T, err error) {
	err = s.call(ctx, false, func(tx *txn) { list = allRows(tx, fields, text, args...) })
	return list, err
}

// queryRow is [txn.find] as a call of its own.
func (s *Store) queryRow(ctx context.Context, text string, args []any, columns ...any) error {
	return s.call(ctx, false, func(tx *txn) { tx.find(text, args, columns...) })
}

// classify turns errors that are not the caller's fault into ErrDown. When the caller has gone, the error says
// nothing about the database.
func (s *Store) classify(caller context.Context, err error) error {
	switch {
	case err == nil, isCallersFault(err):
		return err
	case caller.Err() != nil:
		return caller.Err()
	case isRejected(err):
		return err // the database works, but refuses this value
	}
	s.errors.Add(1)
	return fmt.Errorf("%w: %w", ErrDown, err)
}

// isCallersFault reports whether a call has failed because of what it asked for.
func isCallersFault(err error) bool {
	return errors.Is(err, ErrChanged) || errors.Is(err, ErrAbsent) || errors.Is(err, usage.ErrTooLarge) ||
		errors.Is(err, ErrRestored)
}

// maxTries is how often a call that had no effect is tried. Each connection of the pool may have died with the
// last process of the database.
const maxTries = maxConns + 1

// retry calls f until it succeeds, fails finally, or has been tried maxTries times. f has no effect when it
// fails.
func retry(ctx context.Context, f func() error) (err error) {
	for i := range maxTries {
		began := time.Now()
		err = f()
		if err == nil || ctx.Err() != nil {
			return err
		}
		if busyAtOnce(err, time.Since(began)) {
			time.Sleep(time.Duration(i+1) * 20 * time.Millisecond)
		} else if isFinal(err) {
			return err
		}
	}
	return err
}

// busyAtOnce reports whether SQLite was busy and refused without waiting. It does so while several processes
// open a new file, because waiting could then be a deadlock.
func busyAtOnce(err error, took time.Duration) bool {
	lite, ok := errors.AsType[*sqlite.Error](err)
	return ok && lite.Code()&0xff == sqlite3.SQLITE_BUSY && took < busyTimeout/2
}

// errUncertain marks the failure of a commit that may have succeeded.
var errUncertain = errors.New("the commit was not confirmed")

// isFinal reports whether trying again at once would not help.
func isFinal(err error) bool {
	if isCallersFault(err) || errors.Is(err, errUncertain) {
		return true
	}
	_, own := errors.AsType[*databaseError](err)
	_, lite := errors.AsType[*sqlite.Error](err)           // SQLite has already waited for busyTimeout
	_, refused := errors.AsType[*pgconn.ConnectError](err) // so dead connections were not the cause
	if own || lite || refused {
		return true
	}
	pg, ok := errors.AsType[*pgconn.PgError](err)
	// Classes of SQLSTATE: 40 is a transaction that lost against another one. 57P is the end of the server's
	// process, after which another connection may work.
	return ok && !strings.HasPrefix(pg.Code, "40") && !strings.HasPrefix(pg.Code, "57P") && !isReadOnly(err)
}

// isReadOnly reports whether a session refused a change because it only reads. After a failover, connections may
// still lead to the server that is now the standby; and a session keeps the settings with which it began. A new
// connection may work.
func isReadOnly(err error) bool {
	pg, ok := errors.AsType[*pgconn.PgError](err)
	return ok && pg.Code == "25006"
}

// isMissingColumn reports whether a statement has named a table or a column that the database lacks.
func isMissingColumn(err error) bool {
	if lite, ok := errors.AsType[*sqlite.Error](err); ok {
		return lite.Code() == sqlite3.SQLITE_ERROR // SQLite has no code of its own for it
	}
	pg, ok := errors.AsType[*pgconn.PgError](err)
	return ok && (pg.Code == "42703" || pg.Code == "42P01")
}

// isRejected reports whether the database refused a value: one that it does not accept (class 22 of SQLSTATE),
// or one that breaks a constraint (23). The database is not down, and trying again would not help.
func isRejected(err error) bool {
	pg, ok := errors.AsType[*pgconn.PgError](err)
	return ok && (strings.HasPrefix(pg.Code, "22") || strings.HasPrefix(pg.Code, "23"))
}

package store

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// pick returns the words of the database's dialect.
func (s *Store) pick(sqlite, postgres string) string {
	if s.postgres {
		return postgres
	}
	return sqlite
}

// deleteSome returns a statement that deletes at most so many rows of a table, which needs no key.
func (s *Store) deleteSome(table, where string, most int) string {
	form := s.pick("rowid IN (SELECT rowid FROM %s WHERE %s LIMIT %d)",
		"ctid = ANY (ARRAY (SELECT ctid FROM %s WHERE %s LIMIT %d))")
	return "DELETE FROM " + table + " WHERE " + fmt.Sprintf(form, table, where, most)
}

// statementRows is the number of rows in one statement. The time in which SQLite's driver binds values grows with
// the square of their number.
const statementRows = 50

// insertRows runs head VALUES … tail for all values, of which each row has width.
func insertRows(ctx context.Context, tx *sql.Tx, head string, width int, values []any, tail string) error {
	for some := range slices.Chunk(values, width*statementRows) {
		rows := make([]string, len(some)/width)
		for i := range rows {
			rows[i] = placeholders(1+i*width, width)
		}
		if _, err := tx.ExecContext(ctx, head+" VALUES "+strings.Join(rows, ",")+" "+tail, some...); err != nil {
			return err
		}
	}
	return nil
}

// placeholders returns n placeholders in parentheses, such as ($3,$4).
func placeholders(first, n int) string {
	list := make([]string, n)
	for i := range list {
		list[i] = "$" + strconv.Itoa(first+i)
	}
	return "(" + strings.Join(list, ",") + ")"
}

// querier is a database or a transaction.
type querier interface {
	QueryContext(ctx context.Context, text string, args ...any) (*sql.Rows, error)
}

// eachRow scans each row of a query's result into columns, and calls f unless it is nil.
func eachRow(ctx context.Context, db querier, text string, args, columns []any, f func() error) error {
	rows, err := db.QueryContext(ctx, text, args...)
	if err != nil {
		return err
	}
	defer rows.Close()
	for err == nil && rows.Next() {
		if err = rows.Scan(columns...); err == nil && f != nil {
			err = f()
		}
	}
	return cmp.Or(err, rows.Err())
}

// allRows returns the rows of a query. fields returns where the columns of a row go.
func allRows[T any](
	ctx context.Context, db querier, fields func(*T) []any, text string, args ...any,
) (list []T, err error) {
	var row T
	err = eachRow(ctx, db, text, args, fields(&row), func() error {
		list = append(list, row)
		return nil
	})
	return list, err
}

// query is allRows as a call of its own.
func query[T any](
	ctx context.Context, s *Store, fields func(*T) []any, text string, args ...any,
) (list []T, err error) {
	err = s.call(ctx, false, func(ctx context.Context) (err error) {
		list, err = allRows(ctx, s.db, fields, text, args...)
		return err
	})
	return list, err
}

// queryRow scans the one row of a query into columns. Without a row, they stay as they are.
func (s *Store) queryRow(ctx context.Context, text string, args []any, columns ...any) error {
	return s.call(ctx, false, func(ctx context.Context) error { return eachRow(ctx, s.db, text, args, columns, nil) })
}

// millis scans a column with Unix milliseconds into a time.
type millis time.Time

// Scan implements [sql.Scanner].
func (m *millis) Scan(value any) error {
	var n sql.NullInt64
	err := n.Scan(value)
	*m = millis(time.UnixMilli(n.Int64).UTC())
	return err
}

// inReadTransaction calls f in a transaction that only reads, and sees no later changes. f may be called
// again.
func (s *Store) inReadTransaction(caller context.Context, f func(context.Context, *sql.Tx) error) error {
	return s.call(caller, false, func(ctx context.Context) error {
		options := &sql.TxOptions{ReadOnly: true}
		if s.postgres {
			options.Isolation = sql.LevelRepeatableRead
		}
		tx, err := s.db.BeginTx(ctx, options)
		if err != nil {
			return err
		}
		defer tx.Rollback() //nolint:errcheck // it has changed nothing
		return f(ctx, tx)
	})
}

// call runs f, which has no effect when it fails, until it gets an answer or the timeout has passed. Before, it
// makes sure that the schema fits. When a change fails because of the database, call triggers a check of the
// database.
func (s *Store) call(caller context.Context, changes bool, f func(ctx context.Context) error) error {
	if s.db == nil {
		return ErrNoDatabase
	}
	ctx, cancel := context.WithTimeout(caller, s.timeout)
	defer cancel()
	defer func(began time.Time) { s.took(time.Since(began)) }(time.Now())
	err := s.classify(caller, retry(ctx, func() error {
		if err := s.ensureSchema(ctx, changes); err != nil {
			return err
		}
		err := f(ctx)
		if isReadOnly(err) {
			s.closeIdleConns()
		}
		return err
	}))
	if changes && errors.Is(err, ErrDown) {
		s.probeNow.Send()
	}
	return err
}

// inTransaction calls f in a transaction, which is committed when f succeeds.
func (s *Store) inTransaction(caller context.Context, f func(context.Context, *sql.Tx) error) error {
	return s.call(caller, true, func(ctx context.Context) error {
		tx, err := s.db.BeginTx(ctx, nil)
		if err != nil {
			return err
		}
		defer tx.Rollback() //nolint:errcheck // after Commit it does nothing
		if err := f(ctx, tx); err != nil {
			return err
		}
		if err = tx.Commit(); err != nil && publicText(err) == noAnswer {
			return fmt.Errorf("%w: %w", errUncertain, err)
		}
		return err
	})
}

// exec runs a statement in its own transaction, and returns how many rows it changed.
func (s *Store) exec(caller context.Context, text string, args ...any) (rows int64, err error) {
	err = s.call(caller, true, func(ctx context.Context) error {
		done, err := s.db.ExecContext(ctx, text, args...)
		if err != nil {
			return err
		}
		rows, err = done.RowsAffected()
		return err
	})
	return rows, err
}

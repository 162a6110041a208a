package store

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// byDialect returns the words of the database's dialect.
func (s *Store) byDialect(sqlite, postgres string) string {
	if s.postgres {
		return postgres
	}
	return sqlite
}

// deleteSome returns a statement that deletes at most so many rows of a table, which needs no key.
func (s *Store) deleteSome(table, where string, most int) string {
	form := s.byDialect("rowid IN (SELECT rowid FROM %s WHERE %s LIMIT %d)",
		"ctid = ANY (ARRAY (SELECT ctid FROM %s WHERE %s LIMIT %d))")
	return "DELETE FROM " + table + " WHERE " + fmt.Sprintf(form, table, where, most)
}

// txn runs the statements of a transaction. After the first error it runs no further ones, and their results stay
// zero. So they need no checks in between: the call fails with that error, and nothing is committed.
type txn struct {
	ctx context.Context
	db  querier
	err error

	written []Object // by operators
}

// querier is a transaction, or a database, in which each statement is one.
type querier interface {
	ExecContext(ctx context.Context, text string, args ...any) (sql.Result, error)
	QueryContext(ctx context.Context, text string, args ...any) (*sql.Rows, error)
	QueryRowContext(ctx context.Context, text string, args ...any) *sql.Row
}

// fail ends the transaction with err, unless that is nil or there is an earlier one.
func (t *txn) fail(err error) { t.err = cmp.Or(t.err, err) }

// exec runs a statement, and returns how many rows it changed.
func (t *txn) exec(text string, args ...any) (rows int64) {
	if t.err != nil {
		return 0
	}
	result, err := t.db.ExecContext(t.ctx, text, args...)
	if err != nil {
		t.err = err
		return 0
	}
	rows, t.err = result.RowsAffected()
	return rows
}

// row scans the one row that a query must have into columns.
func (t *txn) row(text string, args []any, columns ...any) {
	if t.err == nil {
		t.err = t.db.QueryRowContext(t.ctx, text, args...).Scan(columns...)
	}
}

// rows yields after it has scanned each row of a query into columns.
func (t *txn) rows(text string, args []any, columns ...any) func(yield func() bool) {
	return func(yield func() bool) {
		if t.err != nil {
			return
		}
		rows, err := t.db.QueryContext(t.ctx, text, args...)
		if err != nil {
			t.err = err
			return
		}
		defer rows.Close()
		for t.err == nil && rows.Next() {
			t.err = rows.Scan(columns...)
			if t.err == nil && !yield() {
				return
			}
		}
		t.fail(rows.Err())
	}
}

// find is row for a query that may have none. Then columns stay as they are.
func (t *txn) find(text string, args []any, columns ...any) (found bool) {
	for range t.rows(text, args, columns...) {
		found = true
	}
	return found
}

// allRows returns the rows of a query. fields returns where the columns of a row go.
func allRows[T any](tx *txn, fields func(*T) []any, text string, args ...any) (list []T) {
	var row T
	for range tx.rows(text, args, fields(&row)...) {
		list = append(list, row)
	}
	return list
}

// statementRows is the number of rows in one statement. The time in which SQLite's driver binds values grows with
// the square of their number.
const statementRows = 50

// insertRows runs head VALUES … tail for all values, of which each row has width.
func (t *txn) insertRows(head string, width int, values []any, tail string) {
	for some := range slices.Chunk(values, width*statementRows) {
		rows := make([]string, len(some)/width)
		for i := range rows {
			rows[i] = placeholders(1+i*width, width)
		}
		t.exec(head+" VALUES "+strings.Join(rows, ",")+" "+tail, some...)
	}
}

// placeholders returns n placeholders in parentheses, such as ($3,$4).
func placeholders(first, n int) string {
	list := make([]string, n)
	for i := range list {
		list[i] = "$" + strconv.Itoa(first+i)
	}
	return "(" + strings.Join(list, ",") + ")"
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

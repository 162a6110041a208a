package store

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strconv"
	"strings"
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

// eachRow scans each row of a query's result into columns, and calls f.
func eachRow(ctx context.Context, tx *sql.Tx, text string, args, columns []any, f func() error) error {
	rows, err := tx.QueryContext(ctx, text, args...)
	if err != nil {
		return err
	}
	defer rows.Close()
	for rows.Next() {
		if err := rows.Scan(columns...); err != nil {
			return err
		}
		if err := f(); err != nil {
			return err
		}
	}
	return rows.Err()
}

// inSnapshot calls f in a transaction that only reads, and sees no later changes. f may be called again.
func (s *Store) inSnapshot(caller context.Context, f func(context.Context, *sql.Tx) error) error {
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

package consumption

import (
	"context"
	"database/sql/driver"
	"testing"

	"modernc.org/sqlite"

	"sluice/internal/must"
)

// memoryDatabase is SQLite in memory, which parses each statement only once. With a file, a generated month spends
// most of its time on parsing, locking and syncing. It is its own connector and its only connection, which all stores
// share, so only one of them may use it at a time.
type memoryDatabase struct {
	driver.Conn
	statements map[string]statement // by their text
}

type statement interface {
	driver.Stmt
	driver.StmtExecContext
	driver.StmtQueryContext
}

func newMemoryDatabase(t *testing.T) *memoryDatabase {
	d := &memoryDatabase{statements: map[string]statement{}}
	d.Conn = must.Get(d.Driver().Open(":memory:?_pragma=temp_store(MEMORY)"))
	t.Cleanup(func() {
		for _, s := range d.statements {
			check(t, s.Close())
		}
		check(t, d.Conn.Close())
	})
	return d
}

func (d *memoryDatabase) Driver() driver.Driver                        { return new(sqlite.Driver) }
func (d *memoryDatabase) Connect(context.Context) (driver.Conn, error) { return d, nil }

// Close leaves the connection open for the other stores.
func (d *memoryDatabase) Close() error { return nil }

func (d *memoryDatabase) BeginTx(context.Context, driver.TxOptions) (driver.Tx, error) {
	return d, d.run("BEGIN")
}

func (d *memoryDatabase) Commit() error   { return d.run("COMMIT") }
func (d *memoryDatabase) Rollback() error { return d.run("ROLLBACK") }

func (d *memoryDatabase) run(text string) error {
	_, err := d.ExecContext(context.Background(), text, nil)
	return err
}

func (d *memoryDatabase) prepared(text string) (statement, error) {
	if d.statements[text] == nil {
		s, err := d.Prepare(text)
		if err != nil {
			return nil, err
		}
		d.statements[text] = s.(statement)
	}
	return d.statements[text], nil
}

// ExecContext ignores its context, which the driver would watch with a goroutine. Package sql has just checked it.
func (d *memoryDatabase) ExecContext(_ context.Context, text string, args []driver.NamedValue) (driver.Result, error) {
	s, err := d.prepared(text)
	if err != nil {
		return nil, err
	}
	return s.ExecContext(context.Background(), args)
}

func (d *memoryDatabase) QueryContext(_ context.Context, text string, args []driver.NamedValue) (driver.Rows, error) {
	s, err := d.prepared(text)
	if err != nil {
		return nil, err
	}
	return s.QueryContext(context.Background(), args)
}

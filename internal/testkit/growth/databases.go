package growth

import (
	"database/sql"
	"reflect"
	"sync"
	"sync/atomic"
	"testing"
	"unsafe"

	"modernc.org/libc"
	"modernc.org/sqlite"
	sqlite3 "modernc.org/sqlite/lib"
)

var sqliteSteps atomic.Int64

// CountSQLite adds the steps of SQLite's virtual machine to the following lines, for all connections that are opened
// from now on. SQLite does not count rows, but each row that a statement reads takes a few steps.
func (r *Run) CountSQLite() {
	hookSQLite()
	r.Count("steps of SQLite", sqliteSteps.Load)
}

var hookSQLite = sync.OnceFunc(func() {
	sqlite.RegisterConnectionHook(func(conn sqlite.ExecQuerierContext, _ string) error {
		// The driver has no method for sqlite3_trace_v2. Its library takes a Go function as a C pointer.
		handle := uintptr(reflect.ValueOf(conn).Elem().FieldByName("db").Uint())
		callback := countSteps
		thread := libc.NewTLS()
		defer thread.Close()
		sqlite3.Xsqlite3_trace_v2(thread, handle, sqlite3.SQLITE_TRACE_PROFILE, *(*uintptr)(unsafe.Pointer(&callback)), 0)
		return nil
	})
})

// countSteps is called at the end of each statement.
func countSteps(thread *libc.TLS, _ uint32, _, statement, _ uintptr) int32 {
	const reset = 1
	sqliteSteps.Add(int64(sqlite3.Xsqlite3_stmt_status(thread, statement, sqlite3.SQLITE_STMTSTATUS_VM_STEP, reset)))
	return 0
}

// CountPostgres adds the rows and the pages that PostgreSQL reads to the following lines. Pages show the entries of an
// index that a scan passes over. db must have only one connection, which the lines use, too: others report later.
func (r *Run) CountPostgres(t testing.TB, db *sql.DB) {
	total := func(query string) func() int64 {
		return func() (n int64) {
			if _, err := db.Exec("SELECT pg_stat_force_next_flush()"); err != nil {
				t.Fatal(err)
			}
			if err := db.QueryRow(query).Scan(&n); err != nil {
				t.Fatal(err)
			}
			return n
		}
	}
	const ofOurs = ") AS BIGINT) FROM pg_class WHERE relnamespace = CAST('public' AS REGNAMESPACE)"
	r.Count("rows", total("SELECT CAST(SUM(pg_stat_get_tuples_returned(oid)"+ofOurs))
	r.Count("pages", total("SELECT CAST(SUM(pg_stat_get_blocks_fetched(oid)"+ofOurs))
}

package store

import (
	"database/sql"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	_ "modernc.org/sqlite" // driver sqlite
)

const (
	// maxConns limits the connections for each store. Changes by people and one poll need no more.
	maxConns = 4
	// maxIdle is shorter than the time after which cloud firewalls and load balancers forget a silent
	// connection (Azure: 4 minutes, AWS: 350 seconds).
	maxIdle = time.Minute
	// maxAge makes connections follow a host name that now leads to another server.
	maxAge = 10 * time.Minute
)

// connector returns the connections to a database, and whether it is PostgreSQL.
func (ps *Pools) connector(address string) (db *sql.DB, postgres bool, err error) {
	scheme, rest, _ := strings.Cut(address, "://")
	switch scheme {
	case "sqlite":
		if ps.Simulated != nil {
			return sql.OpenDB(ps.Simulated), false, nil
		}
		db, err = openFile(rest)
	case "postgres", "postgresql":
		postgres = true
		db = sql.OpenDB(&postgresConnector{first: address, rotated: &ps.Rotated})
	default:
		err = fmt.Errorf("store: %q is neither sqlite://FILE nor postgres://…", scheme)
	}
	if err != nil {
		return nil, false, err
	}
	db.SetConnMaxIdleTime(maxIdle)
	db.SetConnMaxLifetime(maxAge)
	return db, postgres, nil
}

// openFile opens a SQLite database in a file, which it creates when it does not exist.
func openFile(path string) (*sql.DB, error) {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return nil, fmt.Errorf("make the database's directory: %w", err)
	}
	// Only the owner can read the file; SQLite gives its other files the same mode. An existing file may be
	// read-only.
	file, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_RDWR, 0o600)
	if err == nil {
		err = file.Close()
	}
	if err != nil && !errors.Is(err, fs.ErrExist) {
		return nil, fmt.Errorf("make the database's file: %w", err)
	}
	query := url.Values{
		// FULL: a change that was confirmed survives a power cut. Without it, a revoked key could be valid
		// again.
		"_pragma": {"journal_mode(WAL)", fmt.Sprintf("busy_timeout(%d)", busyTimeout.Milliseconds()), "synchronous(FULL)"},
		"_txlock": {"immediate"}, // a writer waits at its beginning and never later
	}
	return sql.Open("sqlite", "file:"+(&url.URL{Path: path}).EscapedPath()+"?"+query.Encode())
}

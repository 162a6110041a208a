package store

import (
	"context"
	"errors"
	"fmt"
	"os"
	"syscall"
)

// ErrNotShared rejects a change that would not reach all nodes of the cluster.
var ErrNotShared = errors.New("store: another node uses another database")

// Identity tells whether two nodes use one database. The zero value is that of a node without a database.
type Identity struct {
	Engine string `json:"engine,omitempty"`
	Name   string `json:"name,omitempty"` // "": the database cannot be read at the moment
}

// Differs reports whether the two are known to be different databases.
func (a Identity) Differs(b Identity) bool {
	differ := func(x, y string) bool { return x != "" && y != "" && x != y }
	return differ(a.Engine, b.Engine) || differ(a.Name, b.Name)
}

// Identity returns the identity of the database as Follow has last read it.
func (s *Store) Identity() Identity {
	if !s.Configured() {
		return Identity{}
	}
	s.mu.RLock()
	name := s.database
	s.mu.RUnlock()
	id := Identity{Engine: s.Dialect()}
	if name == "" || !s.health.isReadable() {
		return id
	}
	if s.postgres {
		id.Name = name
	} else if file, err := os.Stat(s.sqliteFile); err == nil {
		// A copy of the file has the same name inside. The path would not do, since containers mount it anywhere.
		id.Name = fmt.Sprint(name, "/", file.Sys().(*syscall.Stat_t).Ino)
	}
	return id
}

// CheckShared returns [ErrNotShared] if this is SQLite and another node uses another database. It may ask other nodes.
// PostgreSQL accepts changes in that case, so that one node with a wrong URL does not block all others.
func (s *Store) CheckShared(ctx context.Context) error {
	if s.Configured() && !s.postgres && s.othersDiffer != nil && s.othersDiffer(ctx) {
		return ErrNotShared
	}
	return nil
}

// changeBy is [Store.change] for the objects that the admin API and self-service change. What a node writes by itself
// has no action, and always goes to its own database.
func (s *Store) changeBy(ctx context.Context, by *Entry, f func(*txn)) error {
	if by.Action != "" {
		if err := s.CheckShared(ctx); err != nil {
			return err
		}
	}
	return s.change(ctx, f)
}

package store

import (
	"context"
	"database/sql/driver"
	"errors"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"

	"sluice/internal/wait"
)

// channel is the PostgreSQL channel on which changes are announced.
const channel = "sluice_changes"

// errNotListening says that no connection is idle, or that it gets no notifications.
var errNotListening = errors.New("no connection listens")

// listen wakes Follow when a node announces a change, until ctx ends. It borrows the idle connection between calls,
// and opens none. Where notifications are not available, as on a standby or behind a pooler, only the poll finds
// changes.
func (s *Store) listen(ctx context.Context) {
	for ctx.Err() == nil {
		if s.listenUntilWanted(ctx) != nil { // the poll reports a database that is down
			_ = wait.Sleep(ctx, pollInterval)
		}
	}
}

// listenUntilWanted waits for notifications until a call needs the connection. The driver keeps those that arrive
// during the call.
func (s *Store) listenUntilWanted(ctx context.Context) error {
	t, err := s.pool.takeTurn(ctx)
	if err != nil {
		return err
	}
	defer t.end()
	if s.db.Stats().Idle == 0 {
		return errNotListening
	}
	setup, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	borrowed, err := s.db.Conn(setup)
	if err != nil {
		return err
	}
	defer borrowed.Close()
	return borrowed.Raw(func(driverConn any) error {
		conn := driverConn.(*stdlib.Conn).Conn()
		err := s.subscribe(setup, conn)
		if err == nil {
			idle, cancel := s.pool.untilWanted(ctx, t)
			defer cancel()
			err = s.relayNotifications(idle, conn)
		}
		if conn.IsClosed() {
			return driver.ErrBadConn // so that it does not go back to the pool
		}
		return err
	})
}

// subscribe makes conn listen, or returns errNotListening. It tries once for each connection.
func (s *Store) subscribe(ctx context.Context, conn *pgx.Conn) error {
	notes := conn.PgConn().CustomData()
	listens, tried := notes[channel].(bool)
	if !tried {
		listens = startListening(ctx, conn)
		notes[channel] = listens
		s.Wake() // earlier announcements were missed
	}
	if !listens {
		return errNotListening
	}
	return nil
}

func startListening(ctx context.Context, conn *pgx.Conn) bool {
	var pid uint32
	if conn.QueryRow(ctx, "SELECT pg_backend_pid()").Scan(&pid) != nil {
		return false
	}
	// Behind a pooler such as PgBouncer, the session may belong to another client when a change is announced.
	if pooled := pid != conn.PgConn().PID(); pooled {
		return false
	}
	_, err := conn.Exec(ctx, "LISTEN "+channel)
	return err == nil
}

// relayNotifications wakes Follow for each notification, and returns nil when ctx ends.
func (s *Store) relayNotifications(ctx context.Context, conn *pgx.Conn) error {
	for {
		notification, err := conn.WaitForNotification(ctx)
		switch {
		case notification != nil:
			s.Wake()
		case ctx.Err() != nil:
			return nil
		case err != nil:
			return err
		}
	}
}

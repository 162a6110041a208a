package store

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"sync"
	"sync/atomic"
	"time"
)

// PostgreSQL allows 100 connections by default, for all nodes and operators together. So a process keeps one. Its
// calls take turns on it, and between them it waits for notifications (listen.go). Only a call that outlasts its turn,
// such as a long report or one that waits for a lock, makes the next call open another connection. That one is closed
// as soon as two are idle.

// Rotation is a changed password.
type Rotation struct {
	URL    string              // it differs from the first one only in its password
	Report func(rejected bool) // is told for each new connection whether it needed the earlier password
}

// Pools lets the stores of a process share their connections to PostgreSQL. The zero value is ready to use, and is
// safe for concurrent use.
type Pools struct {
	// Rotated, once it is set, applies to new connections to PostgreSQL.
	Rotated atomic.Pointer[Rotation]
	// Simulated, if it is set, stands in for the file of SQLite.
	Simulated driver.Connector

	mu    sync.Mutex // guards byURL, and pool.stores
	byURL map[string]*pool
}

// pool has the connections to one database.
type pool struct {
	db       *sql.DB
	postgres bool
	stores   int // that have it open

	turn     chan struct{} // has a value while the turn is taken; those who wait get it in order
	turnTime time.Duration // how long a call may keep the others waiting

	mu        sync.Mutex         // guards the fields below
	waiting   int                // for the turn
	interrupt context.CancelFunc // ends the wait for notifications; nil: there has been none
}

// open returns the pool of a database. A file of SQLite gets a new one each time.
func (ps *Pools) open(address string) (*pool, error) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	p := ps.byURL[address]
	if p == nil || p.stores == 0 || !p.postgres {
		db, postgres, err := ps.connector(address)
		if err != nil {
			return nil, err
		}
		p = &pool{db: db, postgres: postgres, turn: make(chan struct{}, 1), turnTime: pollInterval}
		db.SetMaxIdleConns(p.idleConns())
		if ps.byURL == nil {
			ps.byURL = map[string]*pool{}
		}
		ps.byURL[address] = p
	}
	p.stores++
	p.db.SetMaxOpenConns(p.stores * maxConns) // so the long calls of one store leave some to the other
	return p, nil
}

// release closes the connections of p when no other store has it open.
func (ps *Pools) release(p *pool) error {
	ps.mu.Lock()
	p.stores--
	inUse := p.stores > 0
	ps.mu.Unlock()
	if inUse {
		return nil
	}
	return p.db.Close()
}

func (p *pool) idleConns() int {
	if p.postgres {
		return 1
	}
	return 2
}

// closeIdleConns closes idle connections. New ones open a file that has replaced another, and reach the server
// that a host name now leads to. The caller has the turn: otherwise the connection that listens is not idle.
func (p *pool) closeIdleConns() {
	p.db.SetMaxIdleConns(0)
	p.db.SetMaxIdleConns(p.idleConns())
}

// reconnect is closeIdleConns for a caller without the turn.
func (p *pool) reconnect(ctx context.Context) {
	_ = p.inTurn(ctx, func() error { // it fails only when ctx has ended
		p.closeIdleConns()
		return nil
	})
}

// inTurn calls f when the calls before it have ended or outlasted their turns. Calls of SQLite do not wait.
func (p *pool) inTurn(ctx context.Context, f func() error) error {
	if !p.postgres {
		return f()
	}
	t, err := p.takeTurn(ctx)
	if err != nil {
		return err
	}
	defer t.end()
	return f()
}

// turn is the right to use the idle connection.
type turn struct {
	expiry *time.Timer
	pass   func() // to the next caller, once
}

func (p *pool) takeTurn(ctx context.Context) (turn, error) {
	p.addWaiting(1)
	defer p.addWaiting(-1)
	select {
	case p.turn <- struct{}{}:
	case <-ctx.Done():
		return turn{}, ctx.Err()
	}
	pass := sync.OnceFunc(func() { <-p.turn })
	return turn{expiry: time.AfterFunc(p.turnTime, pass), pass: pass}, nil
}

func (t turn) end() {
	t.expiry.Stop()
	t.pass()
}

func (p *pool) addWaiting(n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.waiting += n
	if p.waiting > 0 && p.interrupt != nil {
		p.interrupt()
	}
}

// untilWanted makes t last until it is ended, and returns a context that ends when somebody waits for that. The
// context has ended already if t has expired.
func (p *pool) untilWanted(ctx context.Context, t turn) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.interrupt = cancel
	if expired := !t.expiry.Stop(); expired || p.waiting > 0 {
		cancel()
	}
	return ctx, cancel
}

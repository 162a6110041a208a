package acme

import (
	"context"
	"crypto/rand"
	"strings"
	"sync"
	"time"

	"sluice/cluster/replicated"
	"sluice/internal/wait"
)

const (
	lockLife = 15 * time.Second       // of a node that has ended without unlocking
	lockPoll = 500 * time.Millisecond // how often a lock is tried that somebody else has

	// arrival is how long it takes until the other nodes of a cluster have an entry, with a wide margin.
	arrival = 500 * time.Millisecond
)

// locker locks names for the whole cluster as well as entries can. When two nodes take a lock at the same time, one
// entry wins, and both see that after a moment.
type locker struct {
	entries *replicated.Store
	node    string        // the name of this node
	arrival time.Duration // 0 for a single node
	held    sync.Map      // the names that a goroutine of this process holds, or is taking
}

// lock waits until this caller holds the lock. held ends when another node has it, as after a partition.
func (l *locker) lock(ctx context.Context, name string) (held context.Context, unlock func(), err error) {
	for !l.reserve(name) {
		if err := wait.Sleep(ctx, lockPoll); err != nil {
			return nil, nil, err
		}
	}
	if l.arrival == 0 {
		return ctx, func() { l.held.Delete(name) }, nil
	}
	c := claim{l.entries, hashOf(name), l.node + " " + rand.Text()}
	if err := l.take(ctx, c); err != nil {
		l.held.Delete(name)
		return nil, nil, err
	}
	held, cancel := context.WithCancel(ctx)
	var keeper sync.WaitGroup
	keeper.Go(func() {
		defer cancel()
		c.keep(held)
	})
	return held, func() {
		cancel()
		keeper.Wait()
		if c.holder() == c.token {
			_ = l.entries.Delete(lockKind, c.key) // otherwise it expires
		}
		l.held.Delete(name)
	}, nil
}

func (l *locker) take(ctx context.Context, c claim) error {
	for {
		pause := lockPoll
		switch holder := c.holder(); {
		case holder == c.token:
			return nil
		case holder == "", holder[:strings.LastIndexByte(holder, ' ')+1] == l.node+" ": // the process before this one had it
			if err := c.write(); err != nil {
				return err
			}
			pause = l.arrival
		}
		if err := wait.Sleep(ctx, pause); err != nil {
			return err
		}
	}
}

// reserve keeps the other goroutines of this process from taking the lock.
func (l *locker) reserve(name string) bool {
	_, busy := l.held.LoadOrStore(name, true)
	return !busy
}

// claim is the entry by which one caller holds a lock.
type claim struct {
	entries    *replicated.Store
	key, token string
}

func (c claim) holder() string {
	e, _ := c.entries.Get(lockKind, c.key)
	return string(e.Value)
}

func (c claim) write() error {
	return c.entries.Set(lockKind, c.key, []byte(c.token), time.Now().Add(lockLife))
}

// keep keeps the entry alive until ctx ends, or until the lock is lost.
func (c claim) keep(ctx context.Context) {
	for written := time.Now(); wait.Sleep(ctx, lockPoll) == nil && c.holder() == c.token; {
		if time.Since(written) < lockLife/3 {
			continue
		}
		if written = time.Now(); c.write() != nil {
			return
		}
	}
}

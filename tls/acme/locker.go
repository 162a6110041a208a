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
	lockTTL  = 15 * time.Second       // of a node that has ended without unlocking
	lockPoll = 500 * time.Millisecond // how often a lock is tried that somebody else has

	// replicationDelay is how long it takes until the other nodes of a cluster have an entry, with a wide margin.
	replicationDelay = 500 * time.Millisecond
)

// locker locks names for the whole cluster as well as entries can. When two nodes take a lock at the same time, one
// entry wins, and both see that after a moment.
type locker struct {
	entries          *replicated.Store
	node             string        // the name of this node
	replicationDelay time.Duration // 0 for a single node
	held             sync.Map      // the names that a goroutine of this process holds, or is taking
}

// lock waits until this caller holds the lock. held ends when another node has it, as after a partition.
func (l *locker) lock(ctx context.Context, name string) (held context.Context, unlock func(), err error) {
	for !l.reserve(name) {
		if err := wait.Sleep(ctx, lockPoll); err != nil {
			return nil, nil, err
		}
	}
	if l.replicationDelay == 0 {
		return ctx, func() { l.held.Delete(name) }, nil
	}
	c := lockEntry{l.entries, hashOf(name), l.node + " " + rand.Text()}
	if err := l.take(ctx, c); err != nil {
		l.held.Delete(name)
		return nil, nil, err
	}
	held, cancel := context.WithCancel(ctx)
	var renewer sync.WaitGroup
	renewer.Go(func() {
		defer cancel()
		c.renew(held)
	})
	return held, func() {
		cancel()
		renewer.Wait()
		if c.holder() == c.token {
			_ = l.entries.Delete(lockKind, c.key) // otherwise it expires
		}
		l.held.Delete(name)
	}, nil
}

func (l *locker) take(ctx context.Context, c lockEntry) error {
	for {
		pause := lockPoll
		holder := c.holder()
		if holder == c.token {
			return nil
		}
		heldByPredecessor := holder[:strings.LastIndexByte(holder, ' ')+1] == l.node+" "
		if holder == "" || heldByPredecessor {
			if err := c.write(); err != nil {
				return err
			}
			pause = l.replicationDelay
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

// lockEntry is the entry by which one caller holds a lock.
type lockEntry struct {
	entries    *replicated.Store
	key, token string
}

func (c lockEntry) holder() string {
	e, _ := c.entries.Get(lockKind, c.key)
	return string(e.Value)
}

func (c lockEntry) write() error {
	return c.entries.Set(lockKind, c.key, []byte(c.token), time.Now().Add(lockTTL))
}

// renew keeps the entry alive until ctx ends, or until the lock is lost.
func (c lockEntry) renew(ctx context.Context) {
	written := time.Now()
	for wait.Sleep(ctx, lockPoll) == nil && c.holder() == c.token {
		if time.Since(written) < lockTTL/3 {
			continue
		}
		written = time.Now()
		if c.write() != nil {
			return
		}
	}
}

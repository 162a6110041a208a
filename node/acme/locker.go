package acme

import (
	"context"
	"crypto/rand"
	"strings"
	"sync"
	"time"

	"sluice/cluster/replicated"
	"sluice/internal/task"
)

const (
	lockLife = 15 * time.Second       // of a node that has ended without unlocking
	lockPoll = 500 * time.Millisecond // how often a lock is tried that somebody else has

	// settle is how long it takes until the other nodes of a cluster have an entry, with a wide margin.
	settle = 500 * time.Millisecond
)

// locker locks names for the whole cluster as well as entries can. When two nodes take a lock at the same time, one
// entry wins, and both see that after a moment.
type locker struct {
	entries *replicated.Store
	node    string        // the name of this node
	settle  time.Duration // 0 for a single node

	mu   sync.Mutex
	held map[string]*task.Task // guarded by mu; what keeps the entry alive, nil while the lock is being taken
}

// Lock waits until this caller holds the lock.
func (l *locker) Lock(ctx context.Context, name string) (err error) {
	for !l.reserve(name) {
		if err := sleep(ctx, lockPoll); err != nil {
			return err
		}
	}
	defer func() {
		if err != nil {
			l.release(name)
		}
	}()
	key, token := hashOf(name), l.node+" "+rand.Text()
	hold := func() error { return l.entries.Set(lockKind, key, []byte(token), time.Now().Add(lockLife)) }
	for {
		e, locked := l.entries.Get(lockKind, key)
		holder := string(e.Value)
		wait := lockPoll
		switch {
		case locked && holder == token:
			l.mu.Lock()
			defer l.mu.Unlock()
			l.held[name] = task.Start(func(ctx context.Context) error { return renew(ctx, hold) })
			return nil
		case !locked, holder[:strings.LastIndexByte(holder, ' ')+1] == l.node+" ": // the process before this one had it
			if err := hold(); err != nil {
				return err
			}
			wait = l.settle
		}
		if err := sleep(ctx, wait); err != nil {
			return err
		}
	}
}

// reserve keeps the other goroutines of this process from taking the lock.
func (l *locker) reserve(name string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, busy := l.held[name]; busy {
		return false
	}
	l.held[name] = nil
	return true
}

func (l *locker) release(name string) (renewal *task.Task) {
	l.mu.Lock()
	defer l.mu.Unlock()
	renewal = l.held[name]
	delete(l.held, name)
	return renewal
}

// renew keeps the entry of a lock alive.
func renew(ctx context.Context, hold func() error) error {
	for sleep(ctx, lockLife/3) == nil {
		if err := hold(); err != nil {
			return err
		}
	}
	return nil
}

// Unlock releases a lock.
func (l *locker) Unlock(ctx context.Context, name string) error {
	if renewal := l.release(name); renewal != nil {
		if err := renewal.Stop(ctx); err != nil {
			return err
		}
	}
	return l.entries.Delete(lockKind, hashOf(name))
}

// sleep waits for d, or returns an error when ctx ends before.
func sleep(ctx context.Context, d time.Duration) error {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

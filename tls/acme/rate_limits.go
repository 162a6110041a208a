package acme

import (
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"sluice/cluster/replicated"
	"sluice/conf"
	"sluice/internal/humanize"
)

// bucket is a token bucket of the CA. Its whole state is the time at which it is full again (GCRA).
type bucket struct {
	of    string          // the kind of orders that it counts
	limit *conf.ACMELimit // nil: it never runs out
}

// key depends on the limit, because the time means nothing with another one.
func (b bucket) key() string { return hashOf(fmt.Sprint(b.of, *b.limit)) }

func (s *setup) ordersOf(account string) bucket { return bucket{"orders " + account, s.Limits.Orders} }

func (n *name) orders() bucket { return n.setup.ordersOf(n.setup.account) }

func (n *name) certificates() bucket {
	return bucket{"certificates " + n.setup.caID + " " + n.registered, n.setup.Limits.Certificates}
}

func (n *name) failures() bucket {
	return bucket{"failures " + n.setup.account + " " + strings.TrimPrefix(n.domain, "*."), n.setup.Limits.Failures}
}

// rateLimits mirrors the rate limits of the CA, and knows its pauses. It is in the replicated entries, so the next
// leader goes on where this one has ended.
//
// The CA takes a token at some moment of an order. Here it is held from before the order and taken after it, so
// a bucket here never has more tokens than the one there.
type rateLimits struct {
	entries *replicated.Store

	mu   sync.Mutex
	open map[string]bucketState // guarded by mu; the buckets with held tokens
}

// bucketState is a bucket together with the tokens that orders in flight hold.
type bucketState struct {
	full time.Time // without the held tokens
	held int
}

// heldFor is when the next leader takes held tokens to have been used.
const heldFor = 3 * time.Second

func (t bucketState) fullAt(b bucket, taken time.Time) time.Time {
	if t.held == 0 {
		return t.full
	}
	return latest(t.full, taken).Add(time.Duration(t.held) * b.limit.Interval())
}

func (l *rateLimits) stateLocked(key string) bucketState {
	t, ok := l.open[key]
	if !ok {
		t.full, _ = l.read(key)
	}
	return t
}

// freeAt returns when the bucket has n tokens, or will have given them if it is too small for them.
func (l *rateLimits) freeAt(b bucket, n int, now time.Time) time.Time {
	if b.limit == nil {
		return now
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	full := latest(l.stateLocked(b.key()).fullAt(b, now), now)
	return latest(now, full.Add(b.limit.Takes(n)-time.Duration(max(0, b.limit.Count-n))*b.limit.Interval()))
}

// hold holds a token until release is called, which is also necessary after an error.
func (l *rateLimits) hold(b bucket) error { return l.change(b, 1, false) }

// release takes a held token if it was used, and otherwise returns it.
func (l *rateLimits) release(b bucket, used bool) {
	_ = l.change(b, -1, used) // the entry still counts the token as taken
}

// take takes a token that was not held.
func (l *rateLimits) take(b bucket) error { return l.change(b, 0, true) }

func (l *rateLimits) change(b bucket, held int, take bool) error {
	if b.limit == nil {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	now, key := time.Now(), b.key()
	t := l.stateLocked(key)
	if take {
		t.full = latest(t.full, now).Add(b.limit.Interval())
	}
	t.held += held
	if t.held > 0 {
		l.open[key] = t
	} else {
		delete(l.open, key)
	}
	return l.write(key, t.fullAt(b, now.Add(heldFor)), "")
}

// inherit gives a bucket the taken tokens and the pause of the one that has counted the same under another name.
func (l *rateLimits) inherit(b, former bucket) error {
	if until, why := l.paused(former.of); until.After(time.Now()) {
		if err := l.pause(b.of, until, why); err != nil {
			return err
		}
	}
	if b.limit == nil {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	key := b.key()
	t := l.stateLocked(key)
	t.full = latest(t.full, l.stateLocked(former.key()).full)
	if t.held > 0 {
		l.open[key] = t
	}
	return l.write(key, t.fullAt(b, time.Now().Add(heldFor)), "")
}

// pause stops the orders of a scope for a while.
func (l *rateLimits) pause(scope string, until time.Time, why string) error {
	return l.write(hashOf("pause "+scope), until, humanize.Shorten(why, replicated.MaxValueLen/2))
}

// paused returns until when the orders of a scope are stopped, and why.
func (l *rateLimits) paused(scope string) (until time.Time, why string) {
	return l.read(hashOf("pause " + scope))
}

func (l *rateLimits) read(key string) (at time.Time, text string) {
	e, _ := l.entries.Get(limitKind, key)
	number, text, _ := strings.Cut(string(e.Value), " ")
	if ns, err := strconv.ParseInt(number, 10, 64); err == nil {
		at = time.Unix(0, ns)
	}
	return at, text
}

// write sets an entry that ends at its own time.
func (l *rateLimits) write(key string, at time.Time, text string) error {
	if !at.After(time.Now()) {
		return l.entries.Delete(limitKind, key)
	}
	return l.entries.Set(limitKind, key, fmt.Appendf(nil, "%d %s", at.UnixNano(), text), at.Add(time.Second))
}

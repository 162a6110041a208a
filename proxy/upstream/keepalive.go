package upstream

import (
	"strconv"
	"strings"
	"time"

	"sluice/proxy/wire/h1"
)

// Services close connections that were idle for some time, and few announce how long. A request that is sent at
// that moment is lost. Only an idempotent one can be repeated, and only while the retry budget lasts, which the
// parallel requests of one page exceed at a quiet service.
const (
	// defaultKeepalive is how long an idle connection is used unless the configuration or the upstream names a time.
	// uvicorn, Node and hypercorn close after 5 s, gunicorn after 2 s, and some are set to 1 s.
	defaultKeepalive = 750 * time.Millisecond
	// suspectFor is for how long requests that cannot be repeated avoid older idle connections, after the
	// upstream has closed one.
	suspectFor = 30 * time.Second
)

// isUsable reports whether the idle connection c is probably still open for a request of this use.
func (c *conn) isUsable(now int64, use idleUse) bool {
	idle := time.Duration(now - c.idleSince)
	set := time.Duration(c.pool.keepalive.Load())
	switch {
	case c.keepaliveHint >= 0 && (set == 0 || c.keepaliveHint < set):
		return idle < c.keepaliveHint
	case set > 0:
		return idle < set
	case use == forUnrepeatable:
		return idle < min(defaultKeepalive, c.pool.suspectMaxIdle(now))
	}
	return idle < min(defaultKeepalive, c.pool.maxIdleTime)
}

// noteClosedIdle records that the upstream closed c while it was idle, or before it responded. Either it keeps
// connections for a shorter time than expected, or it restarted. noteStillOpen detects the latter.
func (c *conn) noteClosedIdle() {
	p := c.pool
	now := p.clock.Load()
	idle := now - c.idleSince
	if now < p.suspectUntil.Load() {
		idle = min(idle, p.lastClosedAfter.Load())
	}
	p.lastClosedAfter.Store(idle)
	p.suspectUntil.Store(now + int64(suspectFor))
}

// noteStillOpen records that c is open after a longer idle time than that of the connection that was closed.
func (c *conn) noteStillOpen(now int64) {
	if p := c.pool; now < p.suspectUntil.Load() && now-c.idleSince > p.lastClosedAfter.Load()+2*int64(tick) {
		p.suspectUntil.Store(0)
	}
}

// suspectMaxIdle returns how long a connection may be idle after what noteClosedIdle recorded: half of that
// time, less one tick for the coarse clock.
func (p *pool) suspectMaxIdle(now int64) time.Duration {
	if now >= p.suspectUntil.Load() {
		return defaultKeepalive
	}
	return time.Duration(p.lastClosedAfter.Load())/2 - tick
}

// readKeepaliveHint reads how long the upstream keeps the connection: "Keep-Alive: timeout=5, max=100". It
// subtracts a second for the transfer, but at most half of the time.
func (c *conn) readKeepaliveHint(keepAlive []string) {
	for _, value := range keepAlive {
		for part := range h1.Tokens(value) {
			name, text, _ := strings.Cut(part, "=")
			if !strings.EqualFold(strings.TrimSpace(name), "timeout") {
				continue
			}
			if n, err := strconv.Atoi(strings.Trim(text, "\" \t")); err == nil && n >= 0 {
				seconds := time.Duration(min(n, 3600)) * time.Second
				c.keepaliveHint = min(max(seconds-time.Second, seconds/2), c.pool.maxIdleTime)
			}
		}
	}
}

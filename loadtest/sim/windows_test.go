package sim

import (
	"fmt"
	"testing"
	"time"

	"sluice/internal/testkit/long"
	"sluice/limiter/lease"
)

// Limits change their size, their window and its kind, while takes are in flight and other nodes have the former limit.
func TestChangedWindowsKeepTheLimit(t *testing.T) {
	long.Test(t)
	eachSeed(t, 4, windowsShare, func(t *testing.T, seed uint64) {
		if err := playWindows(seed); err != nil {
			t.Error(err)
		}
	})
}

// The journals still have records with the fixed window, which would forget all uses at its end.
func TestAnUpgradeKeepsTheCountOfATierWhoseWindowNowSlides(t *testing.T) {
	c := startTenants(Options{Nodes: 3})
	defer c.close()
	x := c.add(lease.Limit{Tokens: 100, Window: time.Minute, Fixed: true})
	c.waitUntil(45 * time.Second)
	c.send(x, 30)
	c.change(x, lease.Limit{Tokens: 100, Window: time.Minute}, 0)
	c.send(x, 30)
	c.waitUntil(61 * time.Second)
	c.upgradeAll()
	c.send(x, 100)
	c.wantAdmitted(t, x, 100)
}

// The journals have the leases under the long window. The records of their return have outlasted the short one.
func TestAnUpgradeHoldsNoLeaseOfAFormerLongerWindow(t *testing.T) {
	c := startTenants(Options{Nodes: 3})
	defer c.close()
	x := c.add(lease.Limit{Tokens: 450, Window: time.Hour})
	c.send(x, 10)
	c.change(x, lease.Limit{Tokens: 40, Window: 10 * time.Second, Version: c.edited()}, 0)
	c.send(x, 10)
	c.wait(80 * time.Second)
	c.upgradeAll()
	c.send(x, 50)
	c.wantAdmitted(t, x, 20+40)
}

// A node's log is full when a fixed window ends. It must not merge the last uses with the first one of the next window,
// because a new Redis learns the uses from there.
func TestUsesStayInTheirFixedWindow(t *testing.T) {
	const limit, early = 1000, 200
	c := startTenants(Options{Nodes: 3, Redis: true})
	defer c.close()
	x := c.add(lease.Limit{Tokens: limit, Window: 100 * time.Second, Fixed: true})
	for range early {
		c.ask(x, c.nodes[0])
		c.wait(400 * time.Millisecond)
	}
	for _, at := range []time.Duration{99_950, 100_050} {
		c.waitUntil(at * time.Millisecond)
		c.ask(x, c.nodes[0])
	}
	c.wait(time.Second)
	c.redis.forget()
	c.wait(5 * time.Second)
	c.send(x, limit)
	c.wantAdmitted(t, x, early+1+limit)
}

// Only one node's file makes the window fixed. The journals still have expired records of the sliding one.
func TestAnUpgradeKeepsTheFixedWindowOfTheNewerFile(t *testing.T) {
	c := startTenants(Options{Nodes: 3})
	defer c.close()
	x := c.add(lease.Limit{Tokens: 100, Window: 30 * time.Second})
	c.send(x, 10)
	newer := c.change(x, lease.Limit{Tokens: 100, Window: 30 * time.Second, Fixed: true, Version: c.edited()}, time.Hour)
	older := c.nodes[(newer.id+1)%3]
	c.waitUntil(71 * time.Second)
	c.ask(x, newer)
	c.wait(time.Second)
	c.upgradeAll()
	for _, at := range []time.Duration{80 * time.Second, 91 * time.Second} {
		c.waitUntil(at)
		for range 90 {
			c.ask(x, older)
			c.wait(20 * time.Millisecond)
		}
	}
	c.wantAdmitted(t, x, 10+1+2*90)
}

// One node's file has a window whose stamps have other ticks. The owners must convert what the other nodes report.
func TestNodesWithDifferentWindowsShareOneCount(t *testing.T) {
	long.Test(t)
	for _, windows := range [][2]time.Duration{{time.Minute, longestWindow}, {longestWindow, 30 * time.Second}} {
		t.Run(fmt.Sprint(windows), func(t *testing.T) {
			c := startTenants(Options{Nodes: 3})
			defer c.close()
			for range 2 {
				x := c.add(lease.Limit{Tokens: 1000, Window: windows[0]})
				c.change(x, lease.Limit{Tokens: 1000, Window: windows[1], Version: c.edited()}, time.Hour)
				x.load = 1.5
				c.keepSending(x, longestWindow)
			}
			c.wait(200 * time.Second)
			if c.Err != nil {
				t.Error(c.Err)
			}
		})
	}
}

// The quota is used up in the sliding window, but not in the fixed one of another tier.
func TestAReplyAboutTheSlidingWindowRejectsNothingInTheFixedOne(t *testing.T) {
	c := startTenants(Options{Nodes: 3, Redis: true})
	defer c.close()
	limit := lease.Limit{Tokens: 10, Window: time.Minute}
	x := c.add(limit)
	for range limit.Tokens {
		c.ask(x, c.nodes[0])
		c.wait(time.Second)
	}
	c.waitUntil(61 * time.Second) // a minute of the wall clock has just begun
	c.ask(x, c.nodes[1])
	limit.Fixed = true
	c.change(x, limit, 0)
	c.ask(x, c.nodes[1])
	c.wait(time.Second)
	if c.Err != nil {
		t.Error(c.Err)
	}
}

// The journals have both tiers, and neither has a version. The tenant rests until the short window is over.
func TestARestartKeepsTheCountOfALongerFixedWindow(t *testing.T) {
	c := startTenants(Options{Nodes: 3})
	defer c.close()
	x := c.add(lease.Limit{Tokens: 20, Window: 30 * time.Second})
	c.send(x, 4)
	c.change(x, lease.Limit{Tokens: 100, Window: 24 * time.Hour, Fixed: true}, 0)
	c.send(x, 100)
	c.crashAll()
	c.wait(time.Minute)
	c.send(x, 100)
	c.wantAdmitted(t, x, 100)
}

// An operator shortens the window by mistake, and takes that back. The journals have all three editions.
func TestARestartKeepsTheCountOfARestoredWindow(t *testing.T) {
	const crashAfter = 17 * time.Second
	for name, short := range map[string]time.Duration{"has expired": 15 * time.Second, "still lasts": time.Minute} {
		t.Run("the short window "+name, func(t *testing.T) {
			c := startTenants(Options{Nodes: 3})
			defer c.close()
			x := c.add(lease.Limit{Tokens: 100, Window: 24 * time.Hour})
			c.send(x, 30)
			c.wait(short * 3 / 4)
			for _, window := range []time.Duration{short, 24 * time.Hour} {
				c.change(x, lease.Limit{Tokens: 100, Window: window, Version: c.edited()}, 0)
				c.send(x, 15)
			}
			c.wait(crashAfter)
			c.crashAll()
			c.wait(recoversWithin)
			c.send(x, 100)
			c.wantAdmitted(t, x, 100)
		})
	}
}

// send sends requests to random nodes, and waits until the journals have them.
func (c *tenants) send(t *tenant, requests int) {
	for range requests {
		c.ask(t, c.anyNode())
		c.wait(20 * time.Millisecond)
	}
	c.wait(2 * time.Second)
}

// waitUntil lets time pass until the run is so old. A run begins at a full hour of the wall clock.
func (c *tenants) waitUntil(elapsed time.Duration) { c.wait(elapsed - c.elapsed()) }

// edited is the version of a file that is edited now.
func (c *tenants) edited() uint64 { return uint64(c.redis.clock().UnixNS / 1e6) }

func (c *tenants) upgradeAll() {
	for _, n := range c.nodes {
		n.upgrade()
		c.wait(2 * time.Second)
	}
}

func (c *tenants) wantAdmitted(t *testing.T, x *tenant, want int) {
	t.Helper()
	if admitted := len(x.admittedNS); admitted != want || c.Err != nil {
		t.Errorf("%d were admitted, want %d: %v", admitted, want, c.Err)
	}
}

// longestWindow is above 100 s, from where on stamps have longer ticks.
const longestWindow = 140 * time.Second

func playWindows(seed uint64) error {
	const changing = 120 * time.Second
	c := drawTenants(seed, 0.4)
	defer c.close()
	for range 6 {
		t := c.add(c.anyLimit())
		t.load = oneOf(c.dice, 0.7, 1.2, 2)
		c.keepSending(t, longestWindow)
		for range c.dice.IntN(4) {
			c.after(c.between(0, changing), func() { c.changeLimit(t) })
		}
	}
	for range c.dice.IntN(3) {
		c.after(c.between(0, changing), func() { c.anyNode().upgrade() })
	}
	c.wait(changing)
	if c.stormy {
		c.clearUp()
		c.wait(recoversWithin)
	}
	c.wait(longestWindow + 20*time.Second)
	return c.Err
}

// anyLimit returns a limit of up to eight requests a second, or of so many that leases stand.
func (c *tenants) anyLimit() lease.Limit {
	window := oneOf(c.dice, 10*time.Second, 30*time.Second, time.Minute, 100*time.Second, longestWindow)
	tokens := int64(window.Seconds() * (0.5 + 7.5*c.dice.Float64()))
	if window >= 30*time.Second && c.dice.IntN(2) == 0 {
		tokens = 400 + c.dice.Int64N(600)
	}
	return lease.Limit{Tokens: tokens, Window: window, Fixed: c.dice.IntN(3) == 0}
}

// changeLimit changes a tenant's limit by an edit of the files, or by another tier in its tokens.
func (c *tenants) changeLimit(t *tenant) {
	was, limit := t.newest().Limit, c.anyLimit()
	switch c.dice.IntN(4) {
	case 0:
		limit.Window, limit.Fixed = was.Window, was.Fixed
		limit.Tokens = max(5, min(was.Tokens*oneOf[int64](c.dice, 1, 2, 6, 8)/4, 2000))
	case 1:
		limit.Window, limit.Tokens, limit.Fixed = was.Window, was.Tokens, !was.Fixed
	}
	limit.Version = was.Version
	lag := databaseLag
	if byFile := c.dice.IntN(3) > 0; byFile {
		limit.Version = c.edited()
		lag = oneOf(c.dice, 0, 5*time.Second, time.Hour, time.Hour)
	}
	for _, n := range c.nodes { // these takes are in flight at the change
		c.ask(t, n)
	}
	first := c.change(t, limit, lag)
	for range 3 {
		c.ask(t, first)
	}
	if dropped := limit.Window + time.Minute; dropped < was.Window && c.dice.IntN(2) == 0 {
		// By the shorter window, the authority drops rows whose nodes still have uses in the longer one.
		t.quietNS = c.now + int64(c.between(dropped, was.Window))
	}
}

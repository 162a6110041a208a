package sim

import (
	"fmt"
	"time"

	"sluice/limiter/lease"
)

// This file stands in for account.Saver, and checks that a saved use is never above the true one.

// reading is the sum of what nodes have said about a credit.
type reading lease.Count

func (r *reading) add(c lease.Count) {
	r.Table = max(r.Table, c.Table)
	r.Unsent += c.Unsent
	r.Lent += c.Lent
}

func spentAtLeast(earlier, later reading) int64 {
	return max(earlier.Table+max(0, later.Unsent-later.Lent), later.Table)
}

func creditKey(tenant int) lease.Key { return key(tenant*countsEach + reserveCount) }

func (c *lifeCluster) saveCredit(t *lifeTenant, spent int64) {
	if spent > t.usedCredit && c.Err == nil {
		c.Err = fmt.Errorf("%s has used %d of its credit, and %d are saved as used", t.Name, t.usedCredit, spent)
	}
	t.savedCredit = max(t.savedCredit, spent)
}

// saveCreditsAtOnce is the last save of nodes that stop without Redis.
func (c *lifeCluster) saveCreditsAtOnce() {
	for i, t := range c.tenants {
		var r reading
		for _, n := range c.running {
			r.add(n.node.Count(n.clock(), creditKey(i)))
		}
		if t.Credit > 0 && c.configured == nil {
			c.saveCredit(t, spentAtLeast(r, r))
		}
	}
}

// keepSavingCredits has one of the nodes save the credits, about every second.
func (c *lifeCluster) keepSavingCredits() {
	c.after(c.around(time.Second), c.keepSavingCredits)
	n := c.running[c.rnd.IntN(len(c.running))]
	for i, t := range c.tenants {
		if t.Credit == 0 {
			continue
		}
		c.read(n, creditKey(i), func(earlier reading) {
			c.read(n, creditKey(i), func(later reading) { c.saveCredit(t, spentAtLeast(earlier, later)) })
		})
	}
}

// read has a node ask Redis and then all nodes, which respond at different moments. It calls done unless the process
// has ended by then.
func (c *lifeCluster) read(asker *node, k lease.Key, done func(reading)) {
	process := asker.node
	if !asker.alive || asker.paused {
		return
	}
	var r reading
	if process.Authority() == "redis" {
		if !asker.server.up {
			return
		}
		stored, _ := asker.server.stored(k)
		r.Table = stored.Used
	}
	missing := len(c.running)
	for _, n := range c.running {
		c.after(c.around(300*time.Microsecond+c.late), func() {
			if n.alive && !n.paused {
				r.add(n.node.Count(n.clock(), k))
			}
			missing--
			if missing == 0 && asker.alive && asker.node == process {
				done(r)
			}
		})
	}
}

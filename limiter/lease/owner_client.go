package lease

import (
	"slices"
	"time"

	"sluice/limiter/core"
)

// ownerClient sends the takes of this node to the owners of their keys, and processes the replies.
type ownerClient struct {
	o         *Options
	view      *view
	holder    *holder
	owner     *owner // of the keys that this node owns itself
	takeover  *takeover
	departure *departure

	sent queue // with a take in flight, oldest first
}

// lostAfter is how long, beyond the time that messages take, a take without a reply counts as in flight.
const lostAfter = 100 * time.Millisecond

func (c *ownerClient) rejection(now Instant) (_ Response, rejects bool) {
	wait := c.takeover.grantsIn(now)
	return Response{Outcome: Closed, Wait: wait}, wait > 0
}

// answersSoon is true at the start of a term. When no node is missing, owners begin a moment later.
func (c *ownerClient) answersSoon(now Instant) bool { return c.view.termAge(now) < c.holder.patience() }

func (c *ownerClient) seemsFailed(now Instant, k Key) bool {
	return c.view.missesPeer(now, c.view.keepers(k))
}

func (c *ownerClient) tick(now Instant) {
	c.touchOwners(now)
	c.takeover.grantsIn(now) // the hold-down begins with the term, not with the first take
}

func (c *ownerClient) flushed(now Instant) bool {
	if c.view.departing && !c.view.hasHeirs(now) {
		return true // nobody will remember it
	}
	return c.holder.quiet() && !slices.ContainsFunc(c.sent, func(l *lease) bool { return l.inFlight })
}

func (c *ownerClient) awaitsHeirs(now Instant) bool { return c.departure.awaitsOwners(now) }

// dispatch sends queued takes to the owners of their keys.
func (c *ownerClient) dispatch(now Instant) {
	var takes batches
	for range 3 * itemsEach {
		l := c.holder.urgent.next()
		if l == nil {
			l = c.holder.later.next()
		}
		if l == nil {
			break
		}
		var t core.Take
		t, now = c.holder.nextTake(now, l) // a take to this node itself is served as of that moment
		l.take = &openTake{from: t.From, seq: t.Seq, want: t.Want, sentNS: now.MonoNS}
		c.sent = append(c.sent, l)
		owner, _ := place(c.view.term.Owners, l.key)
		takes.add(owner, Item{Key: l.key, Limit: l.limit(), Take: t})
	}
	for _, m := range c.view.term.Owners {
		for items := range slices.Chunk(takes[m], itemsEach) {
			if m == c.o.Self {
				c.owner.serve(now, m, items)
			} else {
				c.view.send(m, Message{Kind: MsgTake, Items: items})
			}
		}
	}
}

// openTake is a take that is in flight to an owner.
type openTake struct {
	from   core.Incarnation
	seq    uint64
	want   int64
	sentNS int64
}

// receiveReplies processes replies that a keeper of their keys has sent. It ignores those that are late or
// repeated: the next reply contains what they grant.
func (c *ownerClient) receiveReplies(now Instant, from Member, replies []Item) {
	for i := range replies {
		l, r := c.holder.leases.get(replies[i].Key), replies[i].Reply
		if l == nil || !l.inFlight || l.take == nil || r.Seq != l.take.seq || r.To != l.take.from {
			continue
		}
		if top := rank(c.view.term.Owners, l.key); slices.Contains(top[:], from) {
			c.holder.answered(now, l, r, l.take.want)
		}
	}
}

// touchOwners notes when the owners, and a majority, were last in touch. What an owner has granted may be spent
// only while the owner hears of this node.
func (c *ownerClient) touchOwners(now Instant) {
	at := c.view.followedNS(now)
	for _, m := range c.view.term.Owners {
		if p := c.view.peer(m); p != nil {
			at = min(at, p.echoNS)
		} else if m != c.o.Self {
			return
		}
	}
	if at > c.holder.contactNS && at > 0 {
		c.holder.contact(now, at)
	}
}

// replaceLostTakes queues new takes for those that got no reply.
func (c *ownerClient) replaceLostTakes(now Instant) {
	for len(c.sent) > 0 {
		l := c.sent[0]
		if l.take != nil && now.since(l.take.sentNS) < lostAfter+2*c.view.roundTrip {
			return
		}
		c.sent.pop()
		if l.take != nil {
			l.refill = l.refill || l.take.want != core.ReportOnly
			l.inFlight, l.take = false, nil
			c.holder.push(l, l.askedMS != 0)
		}
	}
}

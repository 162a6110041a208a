package lease

import (
	"time"

	"sluice/limiter/core"
)

// lease is what the node has of one key: the local bucket, and how many tokens were granted, used and given
// back.
type lease struct {
	key    Key
	bucket LocalBucket
	limitHandle
	account core.Holder

	queued        bool
	urgent        bool // in the queue of leases that requests wait for
	batched       bool // in the next batch
	inFlight      bool // a take is in flight
	refill        bool // the next take asks for what the stock lacks
	unanswered    bool // a request has waited in vain for the take that is queued or in flight
	sendComplete  bool // the next take carries the whole log
	presenting    bool // counted in holder.presenting
	lowered       bool // the limit is lower now: tokens of the former limit go back with the next take
	recallPending bool // other nodes have asked for tokens while a take was in flight
	recallAll     bool // for all of them
	returned      bool // tokens were given back since the last take
	newLimit      bool // the limit has changed since the last take
	uncounted     bool // a closed authority has confirmed uses, and none has told its count since
	unsaved       saving
	served        bool   // an authority that grants has answered once, or a copy of its table has
	exhausted     bool   // it had less than was wanted, when it was last asked for tokens
	overdueMS     uint16 // how long requests have waited in vain since an authority last answered
	askedMS       uint32 // since when the local bucket waits for a reply, MonoNS in ms; 0: it does not wait
	savedUses     uint32 // the low bits of Row.Used in the journal
	pace          pace

	pool    int64  // of the authority, as last heard
	heardNS int64  // when an authority that grants last answered
	usedNS  int64  // when tokens were last spent or wanted
	tally   *tally // nil: the nodes do not gossip about the key

	// There may be millions of leases, and few need any of these.
	former   *formerAccounts
	take     *openTake   // the last one to an owner, until it is answered
	recall   *recall     // nil: none, or long ago
	uncopied *copyUpdate // what the copies of the allocation table may lack; nil: nothing
	share    *share      // nil: an authority has answered for a window or longer
}

func (l *lease) name() Key { return l.key }

// changeLimit gives the lease another limit, and converts its logs to the ticks of that one.
func (l *lease) changeLimit(now Instant, limit Limit) {
	was := l.limit()
	l.setLimit(limit)
	if was.Window == 0 {
		return
	}
	otherWindow := limit.Window != was.Window || limit.Fixed != was.Fixed
	l.newLimit = l.newLimit || limit.Tokens != was.Tokens || otherWindow || limit.Version > was.Version
	l.exhausted = l.exhausted && limit.Tokens <= was.Tokens
	l.pool = max(0, l.pool+limit.Tokens-was.Tokens)
	if l.tally != nil {
		l.tally.reportedNS = 0
	}
	l.lowered = l.lowered || limit.Tokens < was.Tokens || limit.Window > was.Window
	if was.Tick() == limit.Tick() {
		return
	}
	was.rescale(now, limit, &l.account)
	for _, former := range l.former.all() {
		was.rescale(now, limit, former)
	}
	if l.share != nil {
		was.rescale(now, limit, &l.share.Log)
	}
	if l.uncopied != nil {
		l.uncopied.take.Uses = was.usesFor(limit, l.uncopied.take.Uses)
	}
}

// resetAfter is the time until a use of this node leaves the window; 0: there is none.
func (l *lease) resetAfter(now Instant) time.Duration {
	oldest, ok := l.account.Oldest()
	if !ok {
		return 0
	}
	tick, limit := l.at(now)
	return l.limit().duration(limit.Wait(tick, oldest))
}

// formerAccounts is what remains of a node's earlier incarnations. Methods other than expire accept nil.
type formerAccounts struct {
	// debt is the number of tokens that requests had reserved when an incarnation ended. The authority counts
	// them as used.
	debt int64
	// accounts are those whose uses are still inside the window, oldest first. The present authority may not
	// know of the last due ones.
	accounts []*core.Holder
	due      int
}

// endAccount adds the account to the former ones. What it still holds is reserved by requests, and counts as used.
func (l *lease) endAccount(now Instant) {
	if l.former == nil {
		l.former = &formerAccounts{}
	}
	f, old := l.former, l.account
	if held := old.Row().Held(); held > 0 {
		old.Use(l.limit().Stamp(now)+1, held, core.MaxRuns)
		f.debt += held
	}
	old.End()
	f.accounts, f.due = append(f.accounts, &old), f.due+1
}

func (f *formerAccounts) all() []*core.Holder {
	if f == nil {
		return nil
	}
	return f.accounts
}

// next is the first account that has yet to be presented, or nil.
func (f *formerAccounts) next() *core.Holder {
	if f == nil || f.due == 0 {
		return nil
	}
	return f.accounts[len(f.accounts)-f.due]
}

// payDebt subtracts n tokens from the debt, and returns those that are left.
func (f *formerAccounts) payDebt(n int64) int64 {
	if f == nil {
		return n
	}
	paid := min(f.debt, n)
	f.debt -= paid
	return n - paid
}

// expire drops presented accounts whose uses have left the window, and reports whether nothing remains.
func (f *formerAccounts) expire(tick core.Stamp, limit core.Limit) bool {
	for ; len(f.accounts) > f.due; f.accounts = f.accounts[1:] {
		f.accounts[0].Expire(tick, limit)
		if f.accounts[0].Used() > 0 {
			break
		}
	}
	return len(f.accounts) == 0 && f.debt == 0
}

package core

import "slices"

// Holder is what a node keeps of one key whose authority is elsewhere: the tokens that it may spend, and its
// own uses.
//
// Invariant, after every method: Tokens is not negative. Tokens and the uses that were not reported are
// together at most what the authority's row says that the incarnation holds, whatever happened to the
// messages.
//
// The zero Holder holds nothing; set Self. Use it from one goroutine at a time.
type Holder struct {
	Self   Incarnation
	TermID uint64

	granted    int64 // as far as replies have said
	spent      int64 // all uses, reported or not
	returned   int64
	seq        uint64
	log        Log    // own uses inside the window
	unreported uint32 // the newest uses in spent, which the authority has not acknowledged
	unsent     uint32 // the unreported uses that were made after the last Take
	span       Stamp  // of the window, as passed to Expire last
	reclaimed  bool
	corrected  bool // it has ended, and has returned what the authority of this term had granted beyond its row
}

// Tokens is how many tokens can be spent now.
func (h *Holder) Tokens() int64 {
	if h.reclaimed {
		return 0
	}
	return h.granted - h.spent - h.returned
}

// Row is the holder's side of the authority's row.
func (h *Holder) Row() Row {
	return Row{Granted: h.granted, Used: h.spent, Returned: h.returned}
}

// Use records n tokens that were spent at or before at, for a caller that keeps the tokens itself. n is at
// most Tokens.
func (h *Holder) Use(at Stamp, n int64, maxRuns int) {
	h.spent += n
	h.unreported += uint32(n) // both are at most what the authority grants without hearing of uses
	h.unsent += uint32(n)
	h.log.Put(at, uint32(n), maxRuns)
	if h.Tokens() < 0 && !h.reclaimed {
		panic("BUG: more tokens spent than granted")
	}
}

// Return gives back n tokens, at most Tokens. The next Take reports it.
func (h *Holder) Return(n int64) {
	h.returned += n
	if h.Tokens() < 0 && !h.reclaimed {
		panic("BUG: more tokens returned than granted")
	}
}

// Unreported returns the number of uses that the authority may not know. A use counts as reported only when a reply has
// acknowledged the Take that carried it.
func (h *Holder) Unreported() int64 { return int64(h.unreported) }

// Unsent returns the number of unreported uses that no Take has carried yet. The authority's table cannot have these,
// whereas it may already have the other unreported uses.
func (h *Holder) Unsent() int64 { return int64(h.unsent) }

// Used is the number of own uses inside the window.
func (h *Holder) Used() int64 { return h.log.Used() }

// Oldest is the stamp of the own uses that leave the window first.
func (h *Holder) Oldest() (at Stamp, ok bool) { return h.log.Oldest() }

// Rescale converts the log to ticks of another length, see Log.Rescale.
func (h *Holder) Rescale(now, then Stamp, from, to int64) {
	h.log.Rescale(now, then, from, to)
	h.span = 0 // until the next Expire
}

// Expire forgets own uses that have left the window. The next Take returns the tokens of those that were not
// reported.
func (h *Holder) Expire(now Stamp, l Limit) {
	h.span = l.Span
	h.log.Expire(now, l.Span)
}

// AddUngranted adds n tokens that no authority has granted. The next Take reports them, and the authority
// counts them as tokens that it had forgotten.
func (h *Holder) AddUngranted(n int64) { h.granted += n }

// Disclaim returns in advance up to n tokens that an authority may have granted in a reply that will not be applied.
// The next Take reports it. Tokens stays the same.
func (h *Holder) Disclaim(n int64) {
	h.granted += n
	h.returned += n
}

// Take makes the next message to the authority. It carries all unreported uses. It may be
// sent again, or be replaced by the next one.
func (h *Holder) Take(now Stamp, want int64) Take {
	return h.message(now, int64(h.unreported), want, reportRuns)
}

// FullTake is Take with all uses inside the window, for an authority that may know nothing.
func (h *Holder) FullTake(now Stamp, want int64) Take {
	return h.message(now, h.log.Used(), want, fullRuns)
}

// Portable returns the holder's row with all uses inside the window. It is no message, and changes nothing.
func (h *Holder) Portable(now Stamp) PortableRow {
	return PortableRow{Incarnation: h.Self, Row: h.Row(), Seq: h.seq, Uses: h.uses(now, h.log.Runs(), fullRuns)}
}

// PortableSent is Portable with the unsent uses as held tokens, for a table that must not count them yet: see Unsent.
func (h *Holder) PortableSent(now Stamp) PortableRow {
	row := h.Row()
	row.Used -= h.Unsent()
	return PortableRow{Incarnation: h.Self, Row: row, Seq: h.seq, Uses: h.uses(now, h.sentRuns(), fullRuns)}
}

// CompleteTake returns t, which must be the last Take, with all uses inside the window that it covers: for a
// receiver that may not know the takes before it.
func (h *Holder) CompleteTake(now Stamp, t Take) Take {
	if t.Seq != h.seq || t.From != h.Self {
		return t
	}
	t.Uses = h.uses(now, h.sentRuns(), reportRuns)
	t.Complete = true
	return t
}

// sentRuns returns the log without the unsent uses.
func (h *Holder) sentRuns() []Run {
	sent := slices.Clone(h.log.Runs())
	later := h.unsent
	for later > 0 && len(sent) > 0 {
		last := &sent[len(sent)-1]
		n := min(later, last.N)
		last.N -= n
		later -= n
		if last.N == 0 {
			sent = sent[:len(sent)-1]
		}
	}
	return sent
}

// message makes the next Take. It has the row and the newest n uses, oldest first.
func (h *Holder) message(now Stamp, n, want int64, parts Stamp) Take {
	h.seq++
	h.unsent = 0
	t := Take{From: h.Self, TermID: h.TermID, Seq: h.seq, Row: h.Row(), Want: want}
	runs := h.log.Runs()
	first := len(runs)
	for have := int64(0); first > 0 && have < n; first-- {
		have += int64(runs[first-1].N)
	}
	t.Complete = first == 0
	t.Uses = h.uses(now, runs[first:], parts)
	return t
}

// uses returns runs of the log in the form of a message, in about so many parts at most.
func (h *Holder) uses(now Stamp, runs []Run, parts Stamp) (uses []Uses) {
	if len(runs) == 0 {
		return nil
	}
	// Runs that are close together are reported as one, with the age of the youngest.
	same := max(h.span/reportGrain, (runs[len(runs)-1].At-runs[0].At)/parts)
	since, sum := runs[0].At, int64(0)
	for i, r := range runs {
		sum += int64(r.N)
		if i+1 < len(runs) && runs[i+1].At-since <= same {
			continue
		}
		uses = append(uses, Uses{Age: age(now, r.At), N: sum})
		sum = 0
		if i+1 < len(runs) {
			since = runs[i+1].At
		}
	}
	return uses
}

// age is the least age that a stamp has on the clock of another node.
func age(now, at Stamp) Stamp {
	if now.Before(at) {
		return 0 // the use is in the present tick
	}
	return now - at - (now-at+maxDriftShare-1)/maxDriftShare
}

// maxDriftShare is the reciprocal of how much faster than the authority's clock that of an incarnation may
// run: 500 parts in a million, twice the drift of a quartz that nothing corrects.
const maxDriftShare = 2000

// A message combines uses that are closer together than a 16th of the time that it covers, or than a 1024th
// of the window if that is more. A FullTake is finer, because a new authority keeps its uses as they come: a
// 16th of a window too long would refuse a tenant at 95 % of its quota.
const (
	reportRuns  = 16
	fullRuns    = 64
	reportGrain = 1024
)

// Apply processes a reply. Replies may come late, twice or out of order: Granted only grows, and only the
// reply to the last Take confirms what it reported. A reply of an older term is ignored.
func (h *Holder) Apply(r Reply) {
	switch {
	case r.To != h.Self || r.TermID < h.TermID:
		return
	case r.Verdict == Reclaimed:
		h.reclaimed = true
		return
	case r.Verdict == OtherTerm:
		h.EnterTerm(r.TermID)
		return
	case r.Verdict == Unknown:
		return
	}
	if more := r.Granted - h.granted; more > 0 {
		h.granted += more
		if r.Verdict == Closed {
			h.returned += more // see Closed
		}
	}
	if r.Seq == h.seq {
		h.unreported = min(h.unreported, h.unsent)
	}
}

// EnterTerm goes on with another authority, which needs a FullTake first. Confirmed uses stay confirmed, because they
// are in the table that it may have got from the old one.
func (h *Holder) EnterTerm(termID uint64) {
	h.TermID = max(h.TermID, termID)
	h.corrected = false
}

// End makes the holder hold nothing: what it held counts as given back, and only its uses are still of
// interest. A reply that is on its way does not count as the reply to the last Take.
func (h *Holder) End() {
	h.returned = h.granted - h.spent
	h.reclaimed = false
	h.seq++
}

// ApplyEnded processes a reply to a holder that has ended, and reports whether the authority now knows
// everything about it.
//
// It returns tokens of which it had not heard, and reports that once. If the authority has a copy of its row that was
// reclaimed elsewhere, that has more uses than the holder (see mergeRow). Each return then raises Granted again.
func (h *Holder) ApplyEnded(r Reply) bool {
	was := h.Row()
	h.Apply(r)
	if n := h.Tokens(); n > 0 {
		h.returned += n
	}
	if r.Seq != h.seq {
		return false
	}
	done := h.corrected || h.Row() == was
	h.corrected = !done
	return done
}

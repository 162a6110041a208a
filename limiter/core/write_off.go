package core

// Nobody knows whether an incarnation had spent its tokens when it died. A lenient table reclaims them: they are free
// again. Any other writes them off: nobody gets them for a window. Tokens that are written off are no uses. They stay
// in their row, so the incarnation may still report what has become of them, and each copy of the table comes to the
// same conclusion by itself.

// reclaimDead reclaims or writes off what dead incarnations hold.
func (g *Table) reclaimDead(now Stamp, except Incarnation) {
	if g.Dead == nil {
		return
	}
	for _, row := range g.open() {
		holds := !row.reclaimed && !row.writtenOff && row.Held() > 0
		if row.incarnation == except || !holds || !g.Dead(row.incarnation) {
			continue
		}
		if g.Lenient {
			g.reclaim(row)
		} else {
			row.writtenOff = true
			row.seen = now
		}
	}
}

// reclaim returns all that an incarnation holds to the pool, for good.
func (g *Table) reclaim(row *tableRow) {
	g.Release(row.incarnation, 0)
	row.reclaimed = true
	row.writtenOff = false
}

// Release returns all but keep of the tokens of an incarnation that has ended, in its name.
func (g *Table) Release(from Incarnation, keep int64) {
	row := g.find(from)
	if row == nil {
		return
	}
	back := max(0, row.Held()-keep)
	g.Return(back)
	row.Returned += back
}

// Holders returns the incarnations that hold tokens.
func (g *Table) Holders() (list []Incarnation) {
	for _, row := range g.open() {
		if row.Held() > 0 {
			list = append(list, row.incarnation)
		}
	}
	return list
}

// Disclaim returns in advance, in the name of an incarnation that has ended, up to n tokens that another copy of its row
// may have granted without the incarnation's having heard of it.
func (g *Table) Disclaim(from Incarnation, n int64) {
	if row := g.find(from); row != nil {
		g.unfold(row)
		row.Granted += n
		row.Returned += n
	}
}

// Unsent is the incarnation that holds the tokens of HoldAll. No node has its name.
const Unsent Incarnation = 2

// HoldAll closes a table of which another node gets only some rows. Unsent holds the whole limit from now on. Every
// authority that gets that row grants nothing, and writes its tokens off like those of any dead incarnation, so they
// never count as uses.
func (g *Table) HoldAll(now Stamp, l Limit) {
	row := g.row(Unsent)
	more := max(0, l.Tokens-row.Held())
	row.Granted += more
	g.Held += more
	if more > 0 {
		row.seen = now
	}
}

// endWriteOffs frees tokens that were written off a window ago. If they were used, these uses have left the window.
func (g *Table) endWriteOffs(now Stamp, l Limit) {
	for _, row := range g.open() {
		if row.writtenOff && !now.Before(row.seen+1+l.Span) {
			g.reclaim(row)
		}
	}
	if g.lost == nil {
		return
	}
	g.lost.Expire(now, l.Span)
	if g.lost.Used() == 0 {
		g.lost = nil
	}
}

// writeOffsEnd returns the ticks until n tokens are free because all uses and write-offs have left the window; 0: that
// is not enough.
func (g *Table) writeOffsEnd(now Stamp, l Limit, n int64) (wait Stamp) {
	held, _ := g.Totals()
	if n > l.Tokens-held {
		return 0
	}
	for _, row := range g.open() {
		if row.writtenOff {
			wait = max(wait, l.Wait(now, row.seen+1))
		}
	}
	return wait
}

// Totals returns how many tokens incarnations hold that may be alive, and how many are written off.
func (g *Table) Totals() (held, writtenOff int64) {
	for _, row := range g.open() {
		if row.writtenOff {
			writtenOff += row.Held()
		}
	}
	return g.Held - writtenOff, writtenOff + g.Lost()
}

// WriteOffFree writes off all free tokens as of a moment. An authority does so when it lacks the allocation table of
// then and cannot get it, so that it does not know what is free. They are in the log, like uses.
func (g *Table) WriteOffFree(at Stamp, l Limit, maxRuns int) {
	if free := g.Pool(l); free > 0 {
		lost := Run{At: at + 1, N: uint32(free)}
		g.Log.Put(lost.At, lost.N, maxRuns)
		g.MarkLost(lost)
	}
}

// MarkLost says that a run of the log is one of LostRuns.
func (g *Table) MarkLost(r Run) {
	if g.lost == nil {
		g.lost = &Log{}
	}
	g.lost.Put(r.At, r.N, rowRuns)
}

// LostRuns returns what WriteOffFree has put into the log.
func (g *Table) LostRuns() []Run {
	if g.lost == nil {
		return nil
	}
	return g.lost.Runs()
}

// Lost is the number of tokens in LostRuns.
func (g *Table) Lost() int64 {
	if g.lost == nil {
		return 0
	}
	return min(g.lost.Used(), g.Log.Used())
}

// FreeLost undoes WriteOffFree.
func (g *Table) FreeLost(now Stamp, l Limit) {
	g.Expire(now, l)
	g.endWriteOffs(now, l)
	for _, lost := range g.LostRuns() {
		// Merging may have moved them to any later run.
		runs := g.Log.Runs()
		kept := runs[:0]
		for _, r := range runs {
			if !r.At.Before(lost.At) {
				n := min(r.N, lost.N)
				r.N -= n
				lost.N -= n
			}
			if r.N > 0 {
				kept = append(kept, r)
			}
		}
		g.Log = LoadLog(kept)
	}
	g.lost = nil
}

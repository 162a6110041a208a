package quota

// debt is a cost that a limit and its reserves must pay.
type debt struct {
	cost   int64 // in steps
	limit  *rateLimit
	route  string     // some credits pay only for some routes
	holder *rateLimit // limit, or one of its reserves
	held   int64
}

// supply is what a limit has left, beyond the steps that it has given.
type supply uint8

const (
	exhausted supply = iota
	unknown          // no authority could tell
	awaited          // requests in flight may leave enough, and the debt waits for them
)

// source is where the steps of a share come from.
type source uint8

const (
	fromHold source = iota // the rest of the hold is free again
	fromFree
	fromOverdraft
)

// split decides which limit, credit or overage pays how much, and passes each share to pay. Wherever the cost was held,
// it fills the limit, and then each reserve. What fits nowhere is an overdraft of the limit, so that nobody pays for
// more than the overage.
//
// It depends only on its arguments. Other requests compete for free steps, so it learns of them by calling take.
func (d debt) split(take func(*rateLimit, int64) (int64, supply), pay func(*rateLimit, int64, source)) {
	left := exhausted
	for l := d.limit; l != nil; l = l.after(d.route) {
		if l == d.holder {
			steps := min(d.cost, d.held)
			pay(l, steps, fromHold)
			d.cost -= steps
		}
		if left == unknown || d.cost == 0 || l.closed {
			continue
		}
		var steps int64
		steps, left = take(l, d.cost)
		if left == awaited {
			return
		}
		pay(l, steps, fromFree)
		d.cost -= steps
	}
	if d.cost > 0 {
		pay(d.limit, d.cost, fromOverdraft)
	}
}

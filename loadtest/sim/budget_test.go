package sim

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"sluice/conf"
	"sluice/internal/testkit/long"
	"sluice/limiter"
	"sluice/limiter/lease"
)

// budget describes a run in which one tenant has a budget, whose requests hold an estimate, and maybe a burst limit.
type budget struct {
	Options
	RatePerSec float64 // of the burst limit
	Size       int64   // of the burst limit; 0: there is none
	MostHeld   int64   // by one request; 0: requests have no holds
	Flight     time.Duration
	Overdraws  bool    // some requests cost more than they hold
	PerSec     float64 // requests
}

// drawBudget makes one random run. Faults come one at a time, and most last longer than a node may spend without its
// authority. There are no upgrades, because the simulation does not move holds to a successor.
func drawBudget(seed uint64) budget {
	rnd := rand.New(rand.NewPCG(seed, 153))
	upTo := func(most time.Duration) time.Duration { return time.Duration(rnd.Int64N(int64(most))) }
	b := budget{Options: Options{
		Seed: seed, Nodes: 3 + 2*rnd.IntN(2), Redis: rnd.IntN(2) == 0, Available: rnd.IntN(3) == 0,
		Disks: rnd.IntN(2) == 0, Spread: Spread(rnd.IntN(3)), Calm: true, Steady: []float64{},
		Limit: 100 + rnd.Int64N(3000), Window: 10*time.Second + upTo(30*time.Second),
	}}
	if rnd.IntN(3) > 0 {
		b.Loss = []float64{0, 0.02, 0.2}[rnd.IntN(3)]
		b.Busy = []time.Duration{0, 2 * time.Millisecond, 30 * time.Millisecond}[rnd.IntN(3)]
		b.Drift = []float64{0, 400e-6}[rnd.IntN(2)]
		b.Calm = rnd.IntN(2) == 0
	}
	b.For = warmUp + upTo(20*time.Second)
	for range rnd.IntN(3) {
		kinds := []FaultKind{Pause, Pause, CutAll, CutAll, Cut, CutRedis, Die, Drain, RedisOff, Forget}
		f := Fault{Kind: kinds[rnd.IntN(len(kinds))], Node: rnd.IntN(b.Nodes), At: b.For}
		f.Until = f.At + time.Second + upTo(45*time.Second)
		b.Faults = append(b.Faults, f)
		b.For = f.Until + 15*time.Second + upTo(15*time.Second)
	}
	b.For += 30 * time.Second

	lasts := b.Window // the time in which the tenant asks for its budget
	if rnd.IntN(3) == 0 {
		lasts, b.Window = b.For, time.Hour
	}
	b.MostHeld = 1 + b.Limit/(5+rnd.Int64N(100))
	b.Flight = []time.Duration{50 * time.Millisecond, 2 * time.Second, 20 * time.Second}[rnd.IntN(3)]
	b.Overdraws = rnd.IntN(3) == 0
	b.PerSec = (1 + 5*rnd.Float64()) * float64(b.Limit) / float64(b.MostHeld) / lasts.Seconds()
	if rnd.IntN(2) == 0 {
		b.RatePerSec, b.Size = 1+30*rnd.Float64(), 1+rnd.Int64N(60)
	}
	if b.Size > 0 && rnd.IntN(3) > 0 { // only the burst limit rejects
		b.Limit, b.MostHeld = 1_000_000, 0
		b.PerSec = (0.3 + 2*rnd.Float64()) * b.RatePerSec
	}
	return b
}

// budgetRun plays a budget.
type budgetRun struct {
	budget
	s       *Simulation
	rnd     *rand.Rand
	judge   *budgetJudge
	rule    *limiter.Rule
	flights []*flight
	exact   bool // there was no fault and no bad weather
}

// flight is an admitted request that has yet to settle its hold.
type flight struct {
	q           *request
	expense     *expense
	incarnation uint32 // of its node, at its admission
	fenced      bool   // its node has lost the authority since
}

func startBudget(b budget) *budgetRun {
	s := start(b.Options)
	r := &budgetRun{budget: b, s: s, rnd: rand.New(rand.NewPCG(b.Seed, 154))}
	r.judge = &budgetJudge{s: s, ratePerSec: b.RatePerSec, size: b.Size}
	var burst *conf.Burst
	if b.Size > 0 {
		burst = &conf.Burst{Rate: conf.Rate(b.RatePerSec), Size: b.Size}
	}
	r.rule = compile(lease.Limit{Tokens: b.Limit, Window: b.Window}, burst)
	return r
}

func playBudget(b budget) error {
	r := startBudget(b)
	s := r.s
	defer s.close()
	s.after(warmUp, r.arrive)
	for _, f := range b.Faults {
		s.after(f.Until+1, func() { r.afterFault(f) })
	}
	if s.run(); s.Err != nil {
		return s.withHistory(s.Err)
	}
	r.comeToRest()
	if b.Size > 0 {
		r.checkRate()
	} else {
		r.checkRest()
	}
	return s.withHistory(s.Err)
}

// arrive sends a request or a volley, and schedules the next one.
func (r *budgetRun) arrive() {
	s := r.s
	if s.over {
		return
	}
	requests := 1
	if r.rnd.IntN(40) == 0 {
		requests += r.rnd.IntN(40)
	}
	s.after(time.Duration(r.rnd.ExpFloat64()*float64(requests)/r.PerSec*1e9), r.arrive)
	for range requests {
		r.send(s.nodes[s.spread()], r.draw())
	}
}

func (r *budgetRun) draw() *request {
	q := &request{cost: 1}
	if r.rnd.IntN(10) == 0 {
		q.cost += r.rnd.Int64N(3)
	}
	if r.MostHeld > 0 && r.rnd.IntN(5) > 0 {
		q.hold = &limiter.Hold{Tokens: r.rnd.Int64N(r.MostHeld + 1), Whole: r.rnd.IntN(2) == 0}
	}
	return q
}

// afterFault lets requests begin and end at a node before its timers have run.
func (r *budgetRun) afterFault(f Fault) {
	n := r.s.nodes[f.Node]
	for _, x := range slices.Clone(r.flights) {
		if x.q.b.p == n.process && r.rnd.IntN(2) == 0 {
			r.land(x)
		}
	}
	for range 5 {
		r.send(n, r.draw())
	}
}

// send sends a request to a node, and shows the judge if it is admitted.
func (r *budgetRun) send(n *node, q *request) {
	if !n.alive || n.paused {
		return
	}
	q.done = func(admitted bool) {
		r.watchFlights()
		switch {
		case !admitted:
		case q.hold == nil:
			r.judge.settle(r.judge.admit(q.cost, q.cost), q.cost)
		default:
			x := &flight{q: q, expense: r.judge.admit(q.quota.Held, q.cost), incarnation: n.node.Incarnations()}
			r.flights = append(r.flights, x)
			r.s.after(time.Duration(r.rnd.ExpFloat64()*float64(r.Flight)), func() { r.land(x) })
		}
	}
	b := n.bucket(0, lease.Limit{})
	b.rule = r.rule
	b.request(q)
	n.flush()
}

// watchFlights tells the judge of the requests whose processes have ended, or have lost their authority.
func (r *budgetRun) watchFlights() {
	r.flights = slices.DeleteFunc(r.flights, func(x *flight) bool {
		p := x.q.b.p
		if p.ended() {
			r.judge.lose(x.expense)
			return true
		}
		fenced := p.node.Incarnations() != x.incarnation || p.n.clock().MonoNS >= p.node.FenceNS()
		if fenced && !x.fenced && r.Window < time.Hour { // nothing leaves a longer window during a run
			x.fenced = true
			r.judge.fenced += x.expense.tokens
		}
		return false
	})
}

// land settles a request, unless it has ended. It costs nothing, a part of its hold, all of it, or more.
func (r *budgetRun) land(x *flight) {
	r.watchFlights()
	n, i := x.q.b.p.n, slices.Index(r.flights, x)
	if i < 0 {
		return
	}
	if n.paused {
		r.s.after(time.Second, func() { r.land(x) })
		return
	}
	r.flights = slices.Delete(r.flights, i, i+1)
	held := x.q.quota.Held
	cost := []int64{0, r.rnd.Int64N(held + 1), r.rnd.Int64N(held + 1), held}[r.rnd.IntN(4)]
	if r.Overdraws && r.rnd.IntN(4) == 0 {
		cost += held
	}
	r.judge.settle(x.expense, cost)
	x.q.settle(cost)
	n.flush()
}

// comeToRest ends the traffic and the bad weather.
func (r *budgetRun) comeToRest() {
	s := r.s
	s.over = true
	s.wait(lease.PostponeFor)
	for len(r.flights) > 0 {
		r.land(r.flights[0])
	}
	r.exact = len(s.faultsSince(0)) == 0
	s.overload.repair(s.now)
	s.Loss, s.Busy, s.Calm = 0, 0, true
	s.wait(recoversWithin)
	if r.Window < time.Hour {
		s.wait(r.Window)
	}
}

// checkRest uses up the budget. No token may have been lost for good, and every cost must have counted.
func (r *budgetRun) checkRest() {
	j := r.judge
	left := r.Limit
	if r.Window == time.Hour {
		left = max(0, left-j.spent)
	} else if !r.exact {
		r.useUp() // the tokens of a node that has died or fenced itself are written off when they are first wanted
		r.s.wait(r.Window + time.Second)
	}
	served := r.useUp()
	nothingInDoubt := r.exact || r.Window < time.Hour
	if nothingInDoubt && served < left {
		r.s.fail("at rest, %d requests were admitted, want %d", served, left)
	}
	costsCount := r.Window == time.Hour && (r.exact || !r.Available)
	if costsCount && served > left {
		r.s.fail("at rest, %d requests were admitted, with %d left", served, left)
	}
}

// useUp sends twice as many requests as the budget has tokens, within the shortest window. It returns how many were
// admitted.
func (r *budgetRun) useUp() int64 {
	const rounds = 80
	before := r.judge.spent
	for i := range rounds {
		for range r.Limit/(rounds/2) + 1 {
			r.send(r.s.nodes[i%r.Nodes], &request{cost: 1})
		}
		r.s.wait(100 * time.Millisecond)
	}
	return r.judge.spent - before
}

// checkRate sends requests at four fifths of the burst's rate to a single node, to which the parts must move.
func (r *budgetRun) checkRate() {
	if r.MostHeld > 0 {
		return // the budget may be used up
	}
	s, j := r.s, r.judge
	n := s.nodes[r.rnd.IntN(r.Nodes)]
	every := time.Duration(1.25e9 / r.RatePerSec)
	sendFor := func(d time.Duration) (rejected int64) {
		before, requests := j.spent, int64(d/every)
		for range requests {
			r.send(n, &request{cost: 1})
			s.wait(every)
		}
		return requests - (j.spent - before)
	}
	sendFor(5 * time.Second)
	if rejected := sendFor(10 * time.Second); rejected > 0 {
		r.s.fail("at rest, node %d has rejected %d requests below the burst's rate", n.id, rejected)
	}
}

func TestHoldsAndBurstsKeepTheirLimits(t *testing.T) {
	long.Test(t)
	eachSeed(t, 20, budgetsShare, func(t *testing.T, seed uint64) {
		b := drawBudget(seed)
		if err := playBudget(b); err != nil {
			t.Errorf("seed %d, %+v\n%v", seed, b, err)
		}
	})
}

// Requests in flight hold whole budgets, so recalls yield nothing. Those of many keys delay each other beyond the time
// for which a bucket waits for an authority.
func TestTheOwnShareDoesNotAnswerDuringARecall(t *testing.T) {
	const keys = 20
	limit := lease.Limit{Tokens: 1000, Window: 20 * time.Second}
	for _, redis := range []bool{false, true} {
		s := start(Options{Seed: 1, Nodes: 3, Redis: redis, Available: true, Calm: true})
		s.wait(warmUp)
		send := func(n *node, k int, q *request) {
			n.bucket(k, limit).request(q)
			n.flush()
		}
		for k := range keys {
			send(s.nodes[0], k, &request{cost: 1, hold: &limiter.Hold{Tokens: limit.Tokens, Whole: true}})
		}
		s.wait(time.Second)
		for k := range keys {
			send(s.nodes[1], k, &request{cost: 1})
			s.wait(30 * time.Millisecond)
		}
		s.wait(2 * time.Second)
		if s.Refused != keys || s.Err != nil {
			t.Errorf("Redis %v: %d of %d requests beyond the budget were rejected, %v", redis, s.Refused, keys, s.Err)
		}
	}
}

package life

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"time"
)

// Cluster is a running cluster with the tiers and tenants of a life. One goroutine calls it.
type Cluster interface {
	// Begin starts a change, and does not wait for its end.
	Begin(c Change)
	// Settled reports whether the last change is complete and, unless it is hurried, an authority grants at every node.
	Settled() (bool, error)
	// Ask sends a request to a node that is ready, and waits for the response. sent is false when there is none.
	Ask(q Request) (r Response, sent bool, err error)
	// Wait lets time pass.
	Wait(d time.Duration)
	// Billed returns how much overage the cluster reports for a tenant.
	Billed(tenant int) (int64, error)
}

// Request is one request of a tenant.
type Request struct {
	Tenant int
	Token  int // 0 is its first one, and each change of its tier by token gives it the next
	Cost   int64
	Node   int // any number; the same one means the same node while the nodes stay the same
}

// ExportCost is the cost of a costly request. Others cost 1.
const ExportCost = 100

// Status is the decision about a request.
type Status string

// The decisions.
const (
	Admitted Status = "200"
	Exceeded Status = "429 quota-exceeded"
	Unknown  Status = "429 quota-unknown"
)

// Response is a decision with its headers.
type Response struct {
	Status           Status
	FromReserve      bool // the credit or the overage has paid for an admitted request
	Limit, Remaining int64
	RetryAfter       time.Duration
	// At is the simulated time. It is 0 for real processes, where the lag of Remaining depends on the machine.
	At time.Duration
}

const (
	// betweenRequests is the pause between two requests during a change.
	betweenRequests = 50 * time.Millisecond
	// thriftyPauses is the number of these pauses for each request in a thrifty life.
	thriftyPauses = 8
	settleWithin  = 3 * time.Minute
	// redisProbation comes on top in a stormy life: Redis takes the quotas back "up to 5 minutes later if it has failed
	// repeatedly".
	redisProbation = 5 * time.Minute
	// everything is a target that a tenant never reaches, so it goes on until it is rejected.
	everything = math.MaxInt64
)

type player struct {
	Cluster
	life   Life
	ledger *ledger
	rnd    *rand.Rand
	shown  []int // by tenant, the newest token that a node has seen
}

// Play plays a life, and returns the first thing that is wrong.
func Play(l Life, c Cluster) error {
	p := &player{
		Cluster: c, life: l, ledger: newLedger(l), rnd: rand.New(rand.NewPCG(l.Seed, 76)), shown: make([]int, len(l.Tenants)),
	}
	if err := p.awaitSettled(func() error { return nil }); err != nil {
		return fmt.Errorf("at the start: %w", err)
	}
	for i, change := range l.Changes {
		if i == 0 || !l.Changes[i-1].Hurried {
			if err := p.spendSome(); err != nil {
				return fmt.Errorf("before change %d, %v: %w", i, change, err)
			}
		}
		if err := p.change(change); err != nil {
			return fmt.Errorf("during change %d, %v: %w", i, change, err)
		}
	}
	if err := p.finish(); err != nil {
		return fmt.Errorf("at the end: %w", err)
	}
	return nil
}

// spendSome has each tenant use a part of its allowance, at times all of it.
func (p *player) spendSome() error {
	for tenant, a := range p.ledger.accounts {
		if p.life.Thrifty {
			if err := p.askEachNode(tenant); err != nil {
				return err
			}
			continue
		}
		target := a.served() + p.rnd.Int64N(a.allowance()/3+1)
		if p.rnd.IntN(6) == 0 {
			target = everything
		}
		if err := p.spendUpTo(tenant, target); err != nil {
			return err
		}
	}
	return nil
}

// askEachNode sends a request of a tenant to each node.
func (p *player) askEachNode(tenant int) error {
	for node := range int(p.ledger.history.nodes) {
		q := p.request(tenant)
		q.Node = node
		if _, _, err := p.send(q); err != nil {
			return err
		}
	}
	return nil
}

// spendUpTo sends requests until the tenant has been served more than target, or a cheap request is rejected a few times.
func (p *player) spendUpTo(tenant int, target int64) error {
	node, sticky := p.rnd.Int(), p.rnd.IntN(3) == 0 // a client may keep its connection
	for rejected := 0; p.ledger.accounts[tenant].served() <= target && rejected < 2*maxNodes; {
		q := p.request(tenant)
		if sticky && rejected == 0 {
			q.Node = node
		}
		r, sent, err := p.send(q)
		if err != nil {
			return err
		}
		if !sent {
			return errors.New("no node is ready")
		}
		if r.Status != Admitted && q.Cost == 1 {
			rejected++
		}
	}
	return nil
}

// request makes up a request. Old tokens stay in use.
func (p *player) request(tenant int) Request {
	a := p.ledger.accounts[tenant]
	q := Request{Tenant: tenant, Token: p.rnd.IntN(len(a.tokens)), Cost: 1, Node: p.rnd.Int()}
	if newest := len(a.tokens) - 1; p.shown[tenant] < newest {
		q.Token = newest
	}
	plain := a.reserve.size == 0 // a cost is not split between a limit and its reserves
	if plain && !p.life.OnlyCheap && p.rnd.IntN(50) == 0 {
		q.Cost = ExportCost
	}
	return q
}

func (p *player) send(q Request) (r Response, sent bool, err error) {
	r, sent, err = p.Ask(q)
	if err != nil || !sent {
		return r, false, err
	}
	p.shown[q.Tenant] = max(p.shown[q.Tenant], q.Token)
	return r, true, p.ledger.judge(q, r)
}

// sendWithRetries is send. The client repeats a request at once if the quota was unknown.
func (p *player) sendWithRetries(q Request) error {
	const retries = 5
	r, _, err := p.send(q)
	for range retries {
		if err != nil || r.Status != Unknown {
			break
		}
		p.Wait(time.Duration(p.rnd.IntN(20)) * time.Millisecond)
		r, _, err = p.send(q)
	}
	return err
}

// change makes a change while requests go on.
func (p *player) change(c Change) error {
	if slices.Contains([]Kind{KillNode, KillDraining, LoseDisk, KillAll, ReplaceAll}, c.Kind) {
		p.Wait(100 * time.Millisecond) // requests here come far faster than 1 % of a quota in a write to the disk
	}
	if c.Kind == OldRedis {
		p.Wait(600 * time.Millisecond) // nodes notice old data by the heartbeats that it lacks
	}
	p.Begin(c)
	p.ledger.begin(c)
	if c.Kind == TierByToken {
		if _, _, err := p.send(p.request(c.Tenant)); err != nil {
			return err
		}
	}
	err := p.awaitSettled(func() error {
		if p.life.Thrifty && p.rnd.IntN(thriftyPauses) > 0 {
			return nil
		}
		return p.sendWithRetries(p.request(p.rnd.IntN(len(p.life.Tenants))))
	})
	p.ledger.settle()
	if p.life.Rest > 0 && !c.Hurried {
		p.Wait(p.life.Rest)
	}
	return err
}

func (p *player) awaitSettled(meanwhile func() error) error {
	within := settleWithin
	stormy := slices.ContainsFunc(p.life.Changes, func(c Change) bool { return c.Stormy })
	if stormy && p.ledger.history.redis {
		within += redisProbation
	}
	for range within / betweenRequests {
		settled, err := p.Settled()
		if settled || err != nil {
			return err
		}
		if err := meanwhile(); err != nil {
			return err
		}
		p.Wait(betweenRequests)
	}
	return fmt.Errorf("the cluster has not settled after %v", within)
}

// finish has every tenant use all that it has left, and looks at the invoices: first when a tenant with overage has been
// served exactly its allowance, and then at the end.
func (p *player) finish() error {
	for tenant, a := range p.ledger.accounts {
		t := p.ledger.tier(a)
		targets := []int64{everything}
		if t.Overage > 0 {
			targets = []int64{t.Requests - 1, everything}
		}
		for _, target := range targets {
			if err := p.spendUpTo(tenant, target); err != nil {
				return err
			}
			if err := p.checkBill(tenant); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkBill compares an invoice with the ledger.
func (p *player) checkBill(tenant int) error {
	a := p.ledger.accounts[tenant]
	if p.ledger.tier(a).Overage == 0 {
		return nil
	}
	billed, err := p.Billed(tenant)
	if err != nil {
		return err
	}
	return p.ledger.history.judgeBill(a, billed)
}

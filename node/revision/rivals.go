package revision

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	"sluice/cluster/query"
	"sluice/conf"
	"sluice/internal/wait"
)

// The limits with the highest number win, and the tables of quotas remember that number for 31 days. So the limits of a
// file would outlive the last node that has it. A node that knows a higher number than its own therefore looks for a
// node that has it. If there is none for some time, it gives its own limits the next number. Counts are not touched, and
// neither are the revisions of operators' changes, which are times.
//
// The nodes with the newer file may only have been away. So a renewal remembers its origin, the number that the limits
// had at first, and a node that returns with limits of a later origin renews those.

const (
	rivalInterval = 2 * time.Second
	// retireAfter is how long limits outlive their last node. A restart or a short partition takes less.
	retireAfter = 25 * time.Second
	// differenceTTL is how long a node reports a difference of which it has heard.
	differenceTTL = 3 * rivalInterval
)

// RivalOptions connect [Rivals] with the process.
type RivalOptions struct {
	InForce   func() (*conf.Document, uint64) // with the number of its limits, which is 0 without a configuration
	Recompile func()
	// HasAuthority reports whether this node shares quotas, and is not cut off from the other nodes.
	HasAuthority func() bool
}

// Rivals watches the nodes whose files have newer limits than that of this node.
type Rivals struct {
	numbers *Numbers
	o       RivalOptions
	node    string
	topic   *query.Topic[rivalRequest, rivalResponse]

	// Only Run uses these.
	rival    rival     // that was found last
	lastSeen time.Time // when a rival last may have run
	lastBeat uint64    // of the rival, in Redis
	print    fingerprint
	printOf  uint64 // the number of the limits with that fingerprint

	mu         sync.Mutex // guards the fields below
	difference string     // between the limits of two nodes
	heardAt    time.Time
}

// rival is a node with newer limits.
type rival struct {
	node        string
	number, own uint64 // of its limits, and of those with which they were compared
	difference  string // "": no limit of both has different sizes
}

type rivalRequest struct {
	Sizes      bool   `json:"sizes,omitempty"`      // asks for them
	Difference string `json:"difference,omitempty"` // that the asking node has found, so that all nodes report it
}

type rivalResponse struct {
	Number uint64            `json:"number"`
	Sizes  map[string]string `json:"sizes,omitempty"`
}

// NewRivals returns the watch of this node.
func NewRivals(numbers *Numbers, host query.Host, o RivalOptions) *Rivals {
	r := &Rivals{numbers: numbers, o: o, node: host.NodeName()}
	r.topic = query.Add(host, query.Options[rivalRequest, rivalResponse]{Name: "rival limits", Local: r.respond})
	return r
}

func (r *Rivals) respond(_ context.Context, q *rivalRequest) *rivalResponse {
	r.report(q.Difference)
	doc, number := r.o.InForce()
	a := &rivalResponse{Number: number}
	if q.Sizes && number != 0 {
		a.Sizes = sizesIn(doc)
	}
	return a
}

func (r *Rivals) report(difference string) {
	if difference == "" {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.difference, r.heardAt = difference, time.Now()
}

// Trouble returns which limit wins, and from which node, while the files of the nodes have different ones.
func (r *Rivals) Trouble() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.difference == "" || time.Since(r.heardAt) > differenceTTL {
		return nil
	}
	return errors.New(r.difference)
}

// Run watches until ctx ends.
func (r *Rivals) Run(ctx context.Context) error {
	r.lastSeen = time.Now()
	for range wait.Poll(ctx, rivalInterval) {
		doc, own := r.o.InForce()
		if own == 0 {
			r.lastSeen = time.Now()
			continue
		}
		find := r.findInCluster
		if r.numbers.highest != nil {
			find = r.findInRedis
		}
		r.decide(ctx, own, find(ctx, doc, own))
	}
	return nil
}

// sighting is the result of one search for a rival.
type sighting struct {
	newest  uint64 // the highest number that any node has had
	mayRun  bool   // a node has a higher number than this one, or may have
	pending bool   // the last rival does not respond, and is not known to be dead yet
}

// decide renews this node's limits if no node has had the newest ones for long enough, or if those are only a renewal
// of older ones.
func (r *Rivals) decide(ctx context.Context, own uint64, s sighting) {
	if s.newest <= own {
		r.rival = rival{}
		r.lastSeen = time.Now()
		return
	}
	origin, err := r.numbers.origin(ctx, own, 0)
	rivalOrigin, rivalErr := r.numbers.origin(ctx, s.newest, 0)
	canTell := err == nil && rivalErr == nil && r.o.HasAuthority() // a node that is cut off cannot
	switch {
	case canTell && origin > rivalOrigin:
		r.numbers.log.Warn("older limits have applied while this node was away; its own apply again")
	case s.mayRun, !canTell && !s.pending:
		r.lastSeen = time.Now()
		return
	case s.pending, time.Since(r.lastSeen) < retireAfter:
		return
	default:
		r.numbers.log.Warn("no node has the newest limits any more, so those of this node apply again")
	}
	if _, err := r.numbers.origin(ctx, s.newest+1, origin); err != nil {
		return // the limiter reports the faults of Redis, and the next round tries again
	}
	r.numbers.retire(s.newest)
	r.o.Recompile()
	r.lastSeen = time.Now()
}

// findInCluster asks the other members for their numbers. Nothing is retired while a member does not respond.
func (r *Rivals) findInCluster(ctx context.Context, doc *conf.Document, own uint64) (s sighting) {
	for _, entry := range r.numbers.replicated.List(Kind) {
		s.newest = max(s.newest, revisionOf(entry))
	}
	if s.newest <= own {
		return s
	}
	var known rivalRequest
	if r.rival.own == own && time.Since(r.lastSeen) < differenceTTL {
		known.Difference = r.rival.difference
	}
	responses, missing := r.topic.AskOthers(ctx, &known)
	found := rival{number: own, own: own}
	for node, a := range responses {
		if a.Number > found.number || (a.Number == found.number && node < found.node) {
			found.node, found.number = node, a.Number
		}
	}
	s.pending = len(missing) == 1 && missing[0] == r.rival.node
	s.mayRun = found.node != "" || (len(missing) > 0 && !s.pending)
	if found.node == "" {
		return s
	}
	found.difference = r.rival.difference
	if found != r.rival {
		a, err := r.topic.AskByName(ctx, found.node, &rivalRequest{Sizes: true})
		if err != nil {
			return s // the next round asks again
		}
		found.difference = difference(r.node, sizesIn(doc), found.node, a.Sizes)
		r.rival = found
	}
	r.report(found.difference)
	return s
}

// findInRedis is findInCluster for nodes that share only Redis. Each keeps the time under its number there, and a
// fingerprint of its limits. They do not know each other's names.
func (r *Rivals) findInRedis(ctx context.Context, doc *conf.Document, own uint64) (s sighting) {
	ctx, cancel := context.WithTimeout(ctx, rivalInterval)
	defer cancel()
	var failure error
	highest := func(name string, of, value uint64) uint64 {
		shared, err := r.numbers.highest(ctx, name+strconv.FormatUint(of, 10), value, limitsRevisionTTL)
		failure = errors.Join(failure, err)
		return shared
	}
	if r.printOf != own {
		r.print, r.printOf = fingerprintOf(doc), own
	}
	highest("beat", own, r.numbers.nowMS())
	highest("print", own, uint64(r.print))
	s.newest = highest("newest", 0, own)
	if s.newest <= own {
		return s
	}
	beat := highest("beat", s.newest, 0)
	s.mayRun = beat != r.lastBeat || failure != nil // the limiter reports the faults of Redis
	r.lastBeat = beat
	if s.mayRun && r.print.conflicts(fingerprint(highest("print", s.newest, 0))) && failure == nil {
		r.report(fmt.Sprintf("the file of another node with this Redis has other limits, which win because they are "+
			"newer (since %s)", time.UnixMilli(int64(s.newest)).UTC().Format(time.RFC3339)))
	}
	return s
}

// origin returns the number that limits had before they were renewed to this one, or else the number itself. If renewed
// is not 0, it first tells the other nodes that this is the origin.
func (n *Numbers) origin(ctx context.Context, number, renewed uint64) (origin uint64, err error) {
	key := "origin" + strconv.FormatUint(number, 10)
	if n.highest == nil {
		return cmp.Or(n.highestOfAll(key, renewed), number), nil
	}
	ctx, cancel := context.WithTimeout(ctx, rivalInterval)
	defer cancel()
	origin, err = n.highest(ctx, key, renewed, limitsRevisionTTL)
	return cmp.Or(origin, number), err
}

// retire makes the next limits that are compiled newer than those with a number.
func (n *Numbers) retire(number uint64) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.retired = max(n.retired, number)
}

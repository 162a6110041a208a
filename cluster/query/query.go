// Package query sends a request to the other members of the cluster and collects the responses.
//
//	Ask ── request ──► each member ── response ──► Ask
//
// Requests and responses are sent by stream, as JSON. Fields can be added to them, but never changed or removed,
// because nodes of other versions respond, too. A member that has not responded in time is reported as missing, so that
// callers know that the responses are incomplete.
//
// Invariants: a response counts only from a member that was asked, and once; a call returns in time, whatever the
// members do. This includes members that leave while they are asked.
//
// A response must be a few bytes shorter than [cluster.MaxMessage], or it does not arrive. Options.Local has to keep to
// that.
package query

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"sluice/cluster"
	"sluice/internal/must"
	"sluice/internal/wait"
)

// Options describe a topic.
type Options[Q, A any] struct {
	Name string // of the topic, the same on all nodes
	Node string // this node's name

	// Local responds for this node; nil sends no response. It is called for one request of other nodes at a time, and
	// should take milliseconds.
	Local func(context.Context, *Q) *A
	// Timeout is how long the members may take to respond, in addition to [cluster.Node.ExchangeTime]. Default: 1 second
	Timeout time.Duration

	// Encode and Decode are for topics that are older than requests in JSON. The kind is the first byte of the
	// message. Decode returns nil for what is not a request. ResponseKind is the kind of responses.
	Encode       func(*Q) (kind byte, text []byte)
	Decode       func(kind byte, text []byte) *Q
	ResponseKind byte
}

// These are the usual first bytes of a message. The number of the request follows.
const (
	KindRequest  = 'q'
	KindResponse = 'a'

	head = 9
)

// ErrNoResponse is returned when a member has not responded in time.
var ErrNoResponse = errors.New("no answer")

// Topic lets nodes send each other a request Q, with a response A. It has no goroutine of its own and is safe for
// concurrent use. Until it is attached to a member, it knows only this node.
type Topic[Q, A any] struct {
	o Options[Q, A]

	node atomic.Pointer[cluster.Node]

	mu      sync.Mutex          // guards the fields below
	last    uint64              // number of the last request
	pending map[uint64]*pending // by number
}

// pending is a request that waits for responses.
type pending struct {
	waiting   map[cluster.NodeID]string // names of the members that have not responded
	responses map[string][]byte
	done      chan struct{} // closed when waiting is empty
}

// New returns a topic.
func New[Q, A any](o Options[Q, A]) *Topic[Q, A] {
	o.Timeout = cmp.Or(o.Timeout, time.Second)
	if o.Encode == nil {
		o.Encode = encodeJSON[Q]
		o.Decode = decodeJSON[Q]
		o.ResponseKind = KindResponse
	}
	return &Topic[Q, A]{o: o, pending: map[uint64]*pending{}}
}

// Host is a process that becomes a member of a cluster, possibly several times.
type Host interface {
	NodeName() string
	// OnNewMember registers a function that is called with each new member before it runs.
	OnNewMember(attach func(*cluster.Node))
}

// Add returns a topic that is attached to every member that the host becomes.
func Add[Q, A any](h Host, o Options[Q, A]) *Topic[Q, A] {
	o.Node = h.NodeName()
	t := New(o)
	h.OnNewMember(t.Attach)
	return t
}

func encodeJSON[Q any](q *Q) (kind byte, text []byte) { return KindRequest, must.JSON(q) }

func decodeJSON[Q any](kind byte, text []byte) *Q {
	q := new(Q)
	if kind != KindRequest || json.Unmarshal(text, q) != nil { // it comes from another version
		return nil
	}
	return q
}

// Attach uses a new member of the cluster to ask and respond. It must be called before the member's Run.
func (t *Topic[Q, A]) Attach(member *cluster.Node) {
	topic := member.Topic(t.o.Name)
	topic.Subscribe(func(from cluster.NodeID, message []byte) { t.receive(topic, from, message) })
	t.node.Store(member)
}

// Others returns the other members that are alive or suspect.
func (t *Topic[Q, A]) Others() []cluster.Member {
	node := t.node.Load()
	if node == nil {
		return nil
	}
	return slices.DeleteFunc(node.Members(), func(m cluster.Member) bool { return m.Self || !m.Present() })
}

// Ask returns the responses of this node and of all others by name, and the sorted names of the members that did not
// respond.
func (t *Topic[Q, A]) Ask(ctx context.Context, q *Q) (responses map[string]*A, missing []string) {
	own := t.o.Local(ctx, q)
	responses, missing = t.AskOthers(ctx, q)
	responses[t.o.Node] = own
	return responses, missing
}

// AskOthers is Ask without this node.
func (t *Topic[Q, A]) AskOthers(ctx context.Context, q *Q) (responses map[string]*A, missing []string) {
	return t.ask(ctx, t.Others(), q)
}

// AskOne returns the response of one member.
func (t *Topic[Q, A]) AskOne(ctx context.Context, m cluster.Member, q *Q) (*A, error) {
	responses, _ := t.ask(ctx, []cluster.Member{m}, q)
	if a := responses[m.Name]; a != nil {
		return a, nil
	}
	return nil, ErrNoResponse
}

// AskByName is AskOne for the member with this name, if it is one of [Topic.Others].
func (t *Topic[Q, A]) AskByName(ctx context.Context, name string, q *Q) (*A, error) {
	for _, m := range t.Others() {
		if m.Name == name {
			return t.AskOne(ctx, m, q)
		}
	}
	return nil, ErrNoResponse
}

// ExchangeTime returns [cluster.Node.ExchangeTime] for the member with this name, or 0 if it is none of [Topic.Others].
func (t *Topic[Q, A]) ExchangeTime(name string) time.Duration {
	for _, m := range t.Others() {
		if m.Name == name {
			return t.node.Load().ExchangeTime(m.ID)
		}
	}
	return 0
}

// ask sends a request and waits until all members have responded, or the time is over.
func (t *Topic[Q, A]) ask(ctx context.Context, members []cluster.Member, q *Q) (map[string]*A, []string) {
	responses, missing := map[string]*A{}, []string(nil)
	if len(members) == 0 {
		return responses, nil
	}
	p := &pending{waiting: map[cluster.NodeID]string{}, responses: map[string][]byte{}, done: make(chan struct{})}
	var network time.Duration
	for _, m := range members {
		p.waiting[m.ID] = m.Name
		network = max(network, t.node.Load().ExchangeTime(m.ID))
	}
	t.mu.Lock()
	t.last++
	number := t.last
	topic := t.node.Load().Topic(t.o.Name)
	t.pending[number] = p
	t.mu.Unlock()

	ctx, cancel := context.WithTimeout(ctx, t.o.Timeout+network)
	defer cancel()
	kind, text := t.o.Encode(q)
	message := encodeMessage(kind, number, text)
	sent := 0
	for _, m := range members {
		if topic.SendReliable(m.ID, message) == nil { // otherwise the member is reported as missing
			sent++
		}
	}
	if sent > 0 {
		_ = wait.For(ctx, p.done) // members that are late are reported as missing
	}

	t.mu.Lock()
	delete(t.pending, number) // from now on, p does not change
	t.mu.Unlock()
	missing = slices.Collect(maps.Values(p.waiting))
	for name, text := range p.responses {
		a := new(A)
		if json.Unmarshal(text, a) != nil { // it comes from another version
			missing = append(missing, name)
			continue
		}
		responses[name] = a
	}
	slices.Sort(missing)
	return responses, missing
}

// receive handles a message from another member.
func (t *Topic[Q, A]) receive(topic *cluster.Topic, from cluster.NodeID, message []byte) {
	if len(message) < head {
		return
	}
	number, text := binary.BigEndian.Uint64(message[1:]), message[head:]
	if message[0] == t.o.ResponseKind {
		t.take(number, from, text)
		return
	}
	q := t.o.Decode(message[0], text)
	if q == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), t.o.Timeout)
	defer cancel()
	a := t.o.Local(ctx, q)
	if a == nil {
		return
	}
	if response, err := json.Marshal(a); err == nil {
		// After a failure the asking node reports this one as missing.
		_ = topic.SendReliable(from, encodeMessage(t.o.ResponseKind, number, response))
	}
}

func encodeMessage(kind byte, number uint64, text []byte) []byte {
	message := binary.BigEndian.AppendUint64([]byte{kind}, number)
	return append(message, text...)
}

// take passes a response to the call that waits for it.
func (t *Topic[Q, A]) take(number uint64, from cluster.NodeID, text []byte) {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.pending[number]
	if p == nil {
		return // too late
	}
	name, waited := p.waiting[from]
	if !waited {
		return
	}
	delete(p.waiting, from)
	p.responses[name] = slices.Clone(text)
	if len(p.waiting) == 0 {
		close(p.done)
	}
}

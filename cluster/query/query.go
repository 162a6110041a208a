// Package query asks the other members of the cluster a question and collects the answers.
//
//	Ask ── question ──► each member ── answer ──► Ask
//
// Questions and answers are sent by stream, as JSON. Fields can be added to them, but never changed or removed, because
// nodes of other versions answer, too. A member that has not answered in time is reported as missing, so that callers
// know that the answers are incomplete.
//
// Invariants: an answer counts only from a member that was asked, and once; a call returns in time, whatever the
// members do. This includes members that leave while they are asked.
//
// An answer must be a few bytes shorter than [cluster.MaxMessage], or it does not arrive. Options.Local has to keep to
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
)

// Options describe a topic.
type Options[Q, A any] struct {
	Name string // of the topic, the same on all nodes
	Node string // this node's name

	// Local answers for this node; nil sends no answer. It is called for one question of other nodes at a time, and
	// should take milliseconds.
	Local func(context.Context, *Q) *A
	// Timeout is how long the members may take to answer, in addition to [cluster.Node.ExchangeTime]. Default: 1 second
	Timeout time.Duration

	// Encode and Decode are for topics that are older than questions in JSON. The kind is the first byte of the
	// message. Decode returns nil for what is not a question. AnswerKind is the kind of answers.
	Encode     func(*Q) (kind byte, text []byte)
	Decode     func(kind byte, text []byte) *Q
	AnswerKind byte
}

// These are the usual first bytes of a message. The number of the question follows.
const (
	Question = 'q'
	Answer   = 'a'

	head = 9
)

// ErrNoAnswer is returned when a member has not answered in time.
var ErrNoAnswer = errors.New("no answer")

// Topic lets nodes ask each other a question Q, with an answer A. It has no goroutine of its own and is safe for
// concurrent use. Until it is attached to a member, it knows only this node.
type Topic[Q, A any] struct {
	o Options[Q, A]

	node atomic.Pointer[cluster.Node]

	mu      sync.Mutex          // guards the fields below
	last    uint64              // number of the last question
	pending map[uint64]*pending // by number
}

// pending is a question that waits for answers.
type pending struct {
	waiting map[cluster.NodeID]string // names of the members that have not answered
	answers map[string][]byte
	done    chan struct{} // closed when waiting is empty
}

// New returns a topic.
func New[Q, A any](o Options[Q, A]) *Topic[Q, A] {
	o.Timeout = cmp.Or(o.Timeout, time.Second)
	if o.Encode == nil {
		o.Encode, o.Decode, o.AnswerKind = encodeJSON[Q], decodeJSON[Q], Answer
	}
	return &Topic[Q, A]{o: o, pending: map[uint64]*pending{}}
}

func encodeJSON[Q any](q *Q) (kind byte, text []byte) { return Question, must.JSON(q) }

func decodeJSON[Q any](kind byte, text []byte) *Q {
	q := new(Q)
	if kind != Question || json.Unmarshal(text, q) != nil { // it comes from another version
		return nil
	}
	return q
}

// Attach uses a new member of the cluster to ask and answer. It must be called before the member's Run.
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

// Ask returns the answers of this node and of all others by name, and the sorted names of the members that did not
// answer.
func (t *Topic[Q, A]) Ask(ctx context.Context, q *Q) (answers map[string]*A, missing []string) {
	own := t.o.Local(ctx, q)
	answers, missing = t.AskOthers(ctx, q)
	answers[t.o.Node] = own
	return answers, missing
}

// AskOthers is Ask without this node.
func (t *Topic[Q, A]) AskOthers(ctx context.Context, q *Q) (answers map[string]*A, missing []string) {
	return t.ask(ctx, t.Others(), q)
}

// AskOne returns the answer of one member.
func (t *Topic[Q, A]) AskOne(ctx context.Context, m cluster.Member, q *Q) (*A, error) {
	answers, _ := t.ask(ctx, []cluster.Member{m}, q)
	if a := answers[m.Name]; a != nil {
		return a, nil
	}
	return nil, ErrNoAnswer
}

// AskByName is AskOne for the member with this name, if it is one of [Topic.Others].
func (t *Topic[Q, A]) AskByName(ctx context.Context, name string, q *Q) (*A, error) {
	for _, m := range t.Others() {
		if m.Name == name {
			return t.AskOne(ctx, m, q)
		}
	}
	return nil, ErrNoAnswer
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

// ask sends a question and waits until all members have answered, or the time is over.
func (t *Topic[Q, A]) ask(ctx context.Context, members []cluster.Member, q *Q) (map[string]*A, []string) {
	answers, missing := map[string]*A{}, []string(nil)
	if len(members) == 0 {
		return answers, nil
	}
	p := &pending{waiting: map[cluster.NodeID]string{}, answers: map[string][]byte{}, done: make(chan struct{})}
	var network time.Duration
	for _, m := range members {
		p.waiting[m.ID] = m.Name
		network = max(network, t.node.Load().ExchangeTime(m.ID))
	}
	t.mu.Lock()
	t.last++
	number, topic := t.last, t.node.Load().Topic(t.o.Name)
	t.pending[number] = p
	t.mu.Unlock()

	ctx, cancel := context.WithTimeout(ctx, t.o.Timeout+network)
	defer cancel()
	kind, text := t.o.Encode(q)
	message := append(binary.BigEndian.AppendUint64([]byte{kind}, number), text...)
	sent := 0
	for _, m := range members {
		if topic.SendReliable(m.ID, message) == nil { // otherwise the member is reported as missing
			sent++
		}
	}
	if sent > 0 {
		select {
		case <-p.done:
		case <-ctx.Done():
		}
	}

	t.mu.Lock()
	delete(t.pending, number) // from now on, p does not change
	t.mu.Unlock()
	missing = slices.Collect(maps.Values(p.waiting))
	for name, text := range p.answers {
		a := new(A)
		if json.Unmarshal(text, a) != nil { // it comes from another version
			missing = append(missing, name)
			continue
		}
		answers[name] = a
	}
	slices.Sort(missing)
	return answers, missing
}

// receive handles a message from another member.
func (t *Topic[Q, A]) receive(topic *cluster.Topic, from cluster.NodeID, message []byte) {
	if len(message) < head {
		return
	}
	number, text := binary.BigEndian.Uint64(message[1:]), message[head:]
	if message[0] == t.o.AnswerKind {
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
	if answer, err := json.Marshal(a); err == nil {
		// After a failure the asking node reports this one as missing.
		_ = topic.SendReliable(from, append(binary.BigEndian.AppendUint64([]byte{t.o.AnswerKind}, number), answer...))
	}
}

// take passes an answer to the call that waits for it.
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
	p.answers[name] = slices.Clone(text)
	if len(p.waiting) == 0 {
		close(p.done)
	}
}

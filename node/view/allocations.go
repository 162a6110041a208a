package view

import (
	"context"
	"encoding/binary"
	"encoding/json"

	"sluice/cluster"
	"sluice/cluster/query"
	"sluice/limiter"
	"sluice/node/member"
)

// allocationsTopic is the topic for operators' questions about a key. One kind of question goes to the node that
// has the key's allocation table, the other one asks a member about its own usage.
const allocationsTopic = "books"

// Kinds of messages on the topic.
const (
	askAllocations   = 1
	allocationAnswer = 2
	askOwnUsage      = 3
)

// allocationQuestion is sent as its kind, and the key in 16 bytes.
type allocationQuestion struct {
	kind byte
	key  limiter.Key
}

func encodeAllocationQuestion(q *allocationQuestion) (kind byte, text []byte) {
	return q.kind, binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, q.key[0]), q.key[1])
}

func decodeAllocationQuestion(kind byte, text []byte) *allocationQuestion {
	if len(text) != 16 {
		return nil
	}
	return &allocationQuestion{kind, limiter.Key{binary.BigEndian.Uint64(text), binary.BigEndian.Uint64(text[8:])}}
}

// allocationQueries asks other nodes what they know about a key, and answers their questions.
type allocationQueries struct {
	limits *limiter.Limiter
	topic  *query.Topic[allocationQuestion, json.RawMessage]
}

func newAllocationQueries(l *limiter.Limiter, g *member.Membership) *allocationQueries {
	b := &allocationQueries{limits: l}
	b.topic = member.AddTopic(g, query.Options[allocationQuestion, json.RawMessage]{
		Name: allocationsTopic, Timeout: quotaQueryTimeout, Local: b.local,
		Encode: encodeAllocationQuestion, Decode: decodeAllocationQuestion, AnswerKind: allocationAnswer,
	})
	return b
}

// read asks the node that has the allocation table of k. owner is the id of its limiter, which may differ from
// that of the member after an upgrade.
func (a *allocationQueries) read(ctx context.Context, owner uint64, k limiter.Key) (limiter.Allocations, error) {
	h := limiter.Allocations{Authority: "home", Owner: owner}
	m, ok := memberOf(a.topic.Others(), owner)
	if !ok {
		return h, query.ErrNoAnswer
	}
	err := a.ask(ctx, m, askAllocations, k, &h)
	return h, err
}

// memberOf returns the member to which a limiter belongs.
func memberOf(members []cluster.Member, limiter uint64) (cluster.Member, bool) {
	for _, m := range members {
		if m.ID.Stable() == cluster.NodeID(limiter).Stable() {
			return m, true
		}
	}
	return cluster.Member{}, false
}

// readUsage asks a member for its own usage of k.
func (a *allocationQueries) readUsage(ctx context.Context, m cluster.Member, k limiter.Key) (limiter.NodeUsage, error) {
	var own limiter.NodeUsage
	err := a.ask(ctx, m, askOwnUsage, k, &own)
	return own, err
}

// ask decodes a member's answer into answer.
func (a *allocationQueries) ask(ctx context.Context, m cluster.Member, kind byte, k limiter.Key, answer any) error {
	text, err := a.topic.AskOne(ctx, m, &allocationQuestion{kind, k})
	if err != nil {
		return err
	}
	return json.Unmarshal(*text, answer)
}

// local answers another node's question.
func (a *allocationQueries) local(ctx context.Context, q *allocationQuestion) *json.RawMessage {
	var answer any
	var err error
	switch q.kind {
	case askAllocations:
		answer, err = a.limits.Allocations(ctx, q.key)
	case askOwnUsage:
		answer, err = a.limits.OwnUsage(ctx, q.key)
	default:
		return nil
	}
	if err != nil {
		return nil
	}
	text, err := json.Marshal(answer)
	if err != nil {
		return nil
	}
	return (*json.RawMessage)(&text)
}

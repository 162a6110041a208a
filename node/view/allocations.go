package view

import (
	"context"
	"encoding/binary"
	"encoding/json"

	"sluice/cluster"
	"sluice/cluster/query"
	"sluice/internal/must"
	"sluice/limiter"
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

// memberOf returns the member to which a limiter belongs.
func memberOf(members []cluster.Member, limiter uint64) (cluster.Member, bool) {
	for _, m := range members {
		if m.ID.Stable() == cluster.NodeID(limiter).Stable() {
			return m, true
		}
	}
	return cluster.Member{}, false
}

// askAbout asks a member about a key, and decodes its answer.
func (v *Cluster) askAbout(ctx context.Context, m cluster.Member, kind byte, k limiter.Key, answer any) error {
	text, err := v.topic.AskOne(ctx, m, &allocationQuestion{kind, k})
	if err != nil {
		return err
	}
	return json.Unmarshal(*text, answer)
}

// allocationsAt asks the node that has the allocation table of k. keeper is the id of its limiter, which may differ
// from that of the member after an upgrade.
func (v *Cluster) allocationsAt(ctx context.Context, keeper uint64, k limiter.Key) (limiter.Allocations, error) {
	h, err := limiter.Allocations{Authority: "home", Owner: keeper}, query.ErrNoAnswer
	if m, ok := memberOf(v.topic.Others(), keeper); ok {
		err = v.askAbout(ctx, m, askAllocations, k, &h)
	}
	return h, err
}

// answerAbout answers another node's question about a key.
func (v *Cluster) answerAbout(ctx context.Context, q *allocationQuestion) *json.RawMessage {
	var answer any
	var err error
	switch q.kind {
	case askAllocations:
		answer, err = v.d.Limits.Allocations(ctx, q.key)
	case askOwnUsage:
		answer, err = v.d.Limits.OwnUsage(ctx, q.key)
	}
	if answer == nil || err != nil {
		return nil
	}
	return new(json.RawMessage(must.JSON(answer)))
}

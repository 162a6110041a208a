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

// allocationsTopic is the topic for operators' requests about a key. One kind of request goes to the node that
// has the key's allocation table, the other one asks a member about its own usage.
const allocationsTopic = "books"

// Kinds of messages on the topic.
const (
	askAllocations     = 1
	allocationResponse = 2
	askOwnUsage        = 3
)

// allocationRequest is sent as its kind, and the key in 16 bytes.
type allocationRequest struct {
	kind byte
	key  limiter.Key
}

func encodeAllocationRequest(q *allocationRequest) (kind byte, text []byte) {
	return q.kind, binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, q.key[0]), q.key[1])
}

func decodeAllocationRequest(kind byte, text []byte) *allocationRequest {
	if len(text) != 16 {
		return nil
	}
	return &allocationRequest{kind, limiter.Key{binary.BigEndian.Uint64(text), binary.BigEndian.Uint64(text[8:])}}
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

// askAbout asks a member about a key, and decodes its response.
func (v *Cluster) askAbout(ctx context.Context, m cluster.Member, kind byte, k limiter.Key, response any) error {
	text, err := v.topic.AskOne(ctx, m, &allocationRequest{kind, k})
	if err != nil {
		return err
	}
	return json.Unmarshal(*text, response)
}

// allocationsAt asks the node that has the allocation table of k. keeper is the id of its limiter, which may differ
// from that of the member after an upgrade.
func (v *Cluster) allocationsAt(ctx context.Context, owner uint64, k limiter.Key) (limiter.Allocations, error) {
	h, err := limiter.Allocations{Authority: "home", Owner: owner}, query.ErrNoResponse
	if m, ok := memberOf(v.topic.Others(), owner); ok {
		err = v.askAbout(ctx, m, askAllocations, k, &h)
	}
	return h, err
}

// respondAbout responds to another node's request about a key.
func (v *Cluster) respondAbout(ctx context.Context, q *allocationRequest) *json.RawMessage {
	var response any
	var err error
	switch q.kind {
	case askAllocations:
		response, err = v.d.Limits.Allocations(ctx, q.key)
	case askOwnUsage:
		response, err = v.d.Limits.OwnUsage(ctx, q.key)
	}
	if response == nil || err != nil {
		return nil
	}
	return new(json.RawMessage(must.JSON(response)))
}

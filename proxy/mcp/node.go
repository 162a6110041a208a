package mcp

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"sync"
	"time"

	"sluice/internal/must"
	"sluice/proxy/bounded"
)

// Node has the state that all guards share, and that outlives configurations. It is safe for concurrent use.
type Node struct {
	// TellOthers makes the other nodes call Cancelled, and waits briefly for that. nil: there are none.
	TellOthers func(context.Context, CallID)
	// OthersHaveUsed reports whether HasUsed holds on another node, and waits briefly for that. nil: there are none.
	OthersHaveUsed func(IDQuery) bool

	sealer        func() cipher.AEAD
	cancellations recent[time.Time]
	ids           recent[idUse]
	setUps        recent[setUp]
	queries       bounded.Counter // of OthersHaveUsed, in flight
}

// NewNode returns a node that seals the ids of sessions with a key. All nodes must have the same one, also after a
// restart. The function is called once, for the first session.
func NewNode(key func() [32]byte) *Node {
	return &Node{sealer: sync.OnceValue(func() cipher.AEAD {
		secret := key()
		block := must.Get(aes.NewCipher(secret[:]))
		return must.Get(cipher.NewGCMWithRandomNonce(block))
	})}
}

package api

import (
	"bytes"
	"crypto/sha256"
	"io"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"sluice/internal/must"
)

const (
	// PreferReplay is the value of the header Prefer with which a call asks for [Call.Once].
	PreferReplay = "replay"
	// ReplayedHeader marks a response that belongs to an earlier call.
	ReplayedHeader = "Idempotent-Replayed"
)

// Bounds of the responses that one API keeps for repeated calls. The oldest go first.
const (
	replayFor      = time.Hour
	maxReplays     = 4096
	maxReplayBytes = 16 << 20
)

// Once calls h, unless a call of the same operator with the same Idempotency-Key has succeeded. Then it sends that
// call's response again, also a new secret: its caller could otherwise get one only by a further rotation, which would
// end the secret that is in use. Only changes with [PreferReplay] are treated so.
//
// The responses are only in this process's memory. Elsewhere, a repeat is stopped by its precondition or its id.
func (c *Call) Once(h Handler) error {
	key, ok := c.IdempotencyHash()
	if !ok || !c.Prefers(PreferReplay) || !c.Mutates() || c.DryRun || c.By.Name == "" {
		return h(c)
	}
	if customer := c.Customer; customer != nil {
		// Two issuers may use one subject, and one subject may have credentials with fewer permissions.
		id := customer.Identity
		key = sha256.Sum256(must.JSON([]any{key, id.Issuer, id.Permissions, customer.KeyID}))
	}
	body, err := c.body()
	if err != nil {
		return err
	}
	c.R.Body = io.NopCloser(bytes.NewReader(body))
	call := sha256.Sum256(must.JSON([]any{c.R.Method, c.R.URL.RequestURI(), body}))
	for {
		r, first := c.env.replays.begin(key, call)
		if first {
			defer c.env.replays.end(r, c)
			return h(c)
		}
		select {
		case <-r.ended:
		case <-c.R.Context().Done():
			return Unavailable("The first call with this Idempotency-Key has not ended yet.")
		}
		if r.status != 0 {
			return c.replay(r, call)
		}
	}
}

func (c *Call) replay(r *reply, call [sha256.Size]byte) error {
	c.Audited = true // by the first call
	if r.call != call {
		return alreadyDone("Your first attempt succeeded, with the values that it had. Nothing more was changed.")
	}
	maps.Copy(c.W.Header(), r.header)
	c.W.Header().Set(ReplayedHeader, "true")
	if r.status == http.StatusNoContent {
		return c.NoContent()
	}
	return c.Send(r.status, r.header.Get("Content-Type"), r.body)
}

// reply is the response to the first call with a key.
type reply struct {
	key, call [sha256.Size]byte
	ended     chan struct{} // closed once the fields below are final

	status int // 0 if the call has failed
	header http.Header
	body   []byte
	expiry *time.Timer
}

// replays has the responses for [Call.Once]. Its zero value is ready, and it is safe for concurrent use.
type replays struct {
	mu    sync.Mutex
	byKey map[[sha256.Size]byte]*reply // also those of calls in progress
	kept  []*reply                     // the oldest first
	bytes int
}

// begin returns the reply of a key. If it is new, the caller must pass it to end.
func (p *replays) begin(key, call [sha256.Size]byte) (_ *reply, isNew bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if r := p.byKey[key]; r != nil {
		return r, false
	}
	if p.byKey == nil {
		p.byKey = map[[sha256.Size]byte]*reply{}
	}
	p.byKey[key] = &reply{key: key, call: call, ended: make(chan struct{})}
	return p.byKey[key], true
}

// end keeps the response of c. If c has failed, its key is free again.
func (p *replays) end(r *reply, c *Call) {
	p.mu.Lock()
	defer p.mu.Unlock()
	defer close(r.ended)
	if !c.responded || c.status >= http.StatusMultipleChoices {
		delete(p.byKey, r.key)
		return
	}
	r.status = c.status
	r.header = c.W.Header().Clone()
	r.body = c.sent
	if c.Customer != nil { // the proxy's fields, such as cookies and the request id, belong to one request
		maps.DeleteFunc(r.header, func(name string, _ []string) bool { return name != "Content-Type" && name != "Etag" })
	}
	r.expiry = time.AfterFunc(replayFor, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.forget(r)
	})
	p.kept = append(p.kept, r)
	p.bytes += len(r.body)
	for len(p.kept) > maxReplays || p.bytes > maxReplayBytes {
		p.forget(p.kept[0])
	}
}

func (p *replays) forget(r *reply) {
	if i := slices.Index(p.kept, r); i >= 0 {
		r.expiry.Stop()
		p.kept = slices.Delete(p.kept, i, i+1)
		p.bytes -= len(r.body)
		delete(p.byKey, r.key)
	}
}

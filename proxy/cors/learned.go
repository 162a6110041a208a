package cors

import (
	"net/http"
	"strings"
	"sync"
	"sync/atomic"

	"sluice/internal/shardmap"
	"sluice/proxy/wire/header"
)

// Learned remembers which origins may read the responses of a service that has no CORS policy in the gateway.
// These origins may then read the gateway's rejections, too: a page must see that its token has expired, and not a
// CORS error.
type Learned struct {
	byOrigin atomic.Pointer[shardmap.Map[permission]]
	mu       sync.Mutex // held to replace byOrigin
}

// permission has the CORS headers that the service sent to an origin.
type permission struct{ origin, credentials string }

// maxLearnedOrigins bounds the remembered origins. When it is reached, all are forgotten and learnt again.
const maxLearnedOrigins = 16 << 10

// NewLearned returns a memory without origins.
func NewLearned() *Learned {
	l := new(Learned)
	l.byOrigin.Store(new(shardmap.Map[permission]))
	return l
}

// Learn remembers the permission in the header h of a service's response. preflight is true for the response to a
// preflight.
func (l *Learned) Learn(origin string, h http.Header, preflight bool) {
	granted := permission{
		origin:      header.Single(h["Access-Control-Allow-Origin"]),
		credentials: header.Single(h["Access-Control-Allow-Credentials"]),
	}
	before, known := l.byOrigin.Load().Get(origin)
	// Errors often come without the header, so only a preflight withdraws an origin.
	tellsSomething := granted.origin != "" || (known && preflight)
	if before == granted || !tellsSomething {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	all := *l.byOrigin.Load()
	if all.Len() >= maxLearnedOrigins {
		all = shardmap.Map[permission]{}
	}
	if granted.origin == "" {
		all = all.With(nil, origin)
	} else {
		// The strings are parts of messages whose memory is reused.
		kept := permission{strings.Clone(granted.origin), strings.Clone(granted.credentials)}
		all = all.With(map[string]permission{strings.Clone(origin): kept})
	}
	l.byOrigin.Store(&all)
}

// SetHeaders sets the headers by which the service would let the page read the response, if they are known.
func (l *Learned) SetHeaders(origin string, h http.Header) {
	granted, known := l.byOrigin.Load().Get(origin)
	if !known {
		return
	}
	h.Set("Access-Control-Allow-Origin", granted.origin)
	if granted.credentials != "" {
		h.Set("Access-Control-Allow-Credentials", granted.credentials)
	}
	h.Set("Access-Control-Expose-Headers", exposedFields)
	h.Add("Vary", "Origin")
}

// exposedFields lists the fields of a rejection that scripts may read.
const exposedFields = "X-RateLimit-Limit, X-RateLimit-Remaining, X-RateLimit-Reset, " +
	"RateLimit, RateLimit-Policy, Retry-After, X-Request-ID, X-Should-Retry"

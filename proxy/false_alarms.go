package proxy

import (
	"slices"
	"strings"
	"sync"
	"time"

	"sluice/waf/crs"
)

// Bounds of the refused requests that a node keeps.
const (
	maxKeptRequests = 2000
	maxKeptBytes    = 16 << 20
	keptFor         = 24 * time.Hour
)

// keptRequest is a request that rules of the firewall refuse, or would in block mode, as they saw it. It is immutable.
type keptRequest struct {
	id, route, tenant string
	at                time.Time
	request           *crs.Request
	findings          []crs.Finding
	size              int
}

// keptRequests are the latest refused requests, so that an operator can allow one and try that on the spot. They never
// leave the memory of the node.
type keptRequests struct {
	mu   sync.Mutex     // guards the fields below; only refused requests take it
	list []*keptRequest // the oldest first
	size int
}

// add keeps the request of a verdict, in place of the oldest ones.
func (k *keptRequests) add(req *request, v *crs.Verdict) {
	r := v.Request
	inCredential := func(f crs.Finding) bool { return strings.EqualFold(f.Argument, "REQUEST_HEADERS:Authorization") }
	if !slices.ContainsFunc(v.Findings, inCredential) {
		delete(r.Header, "Authorization")
	}
	one := &keptRequest{
		id: strings.Clone(req.record.RequestID), route: req.record.Route, tenant: strings.Clone(req.tenant),
		at: req.start, request: r, findings: v.Findings, size: len(r.Target) + len(r.Body) + len(v.Findings)<<10,
	}
	for name, values := range r.Header {
		for _, value := range values {
			one.size += len(name) + len(value) + 64
		}
	}
	if one.size > maxKeptBytes/4 {
		return
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.list, k.size = append(k.list, one), k.size+one.size
	k.forget(one.at)
}

// forget drops the requests that are too many or too old. The caller holds mu.
func (k *keptRequests) forget(now time.Time) {
	for len(k.list) > 0 && (len(k.list) > maxKeptRequests || k.size > maxKeptBytes || now.Sub(k.list[0].at) > keptFor) {
		k.size -= k.list[0].size
		k.list[0], k.list = nil, k.list[1:]
	}
}

// find returns the first request with this id, or nil. Clients may choose their ids, and must not be able to put
// another request in the place of the one that an operator has looked at.
func (k *keptRequests) find(id string, now time.Time) *keptRequest {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.forget(now)
	for _, one := range k.list {
		if one.id == id {
			return one
		}
	}
	return nil
}

// Replay is what the firewall found in a request, and what it takes now to let that request pass.
type Replay struct {
	Route, Tenant string
	Findings      []crs.Finding // of then, with their texts redacted
	Needed        []crs.Exception
	Passes        bool   // with these exceptions
	Limit         string // that refuses it in spite of them
}

// ReplayRefused inspects a refused request again, by its id. It returns nil if this node does not have it.
func (g *Gateway) ReplayRefused(id string) *Replay {
	kept := g.keptRequests.find(id, time.Now())
	if kept == nil {
		return nil
	}
	x := &Replay{Route: kept.route, Tenant: kept.tenant, Findings: slices.Clone(kept.findings), Passes: true}
	for i := range x.Findings {
		f := &x.Findings[i]
		f.Part, f.Text = g.deps.AccessLog.Redactor().SafeText(f.Part), g.shownText(f)
	}
	snap := g.current.Load()
	for i, r := range snap.routes {
		if p := snap.security.routes[i].of(kept.tenant).requests; r.name == kept.route && p != nil {
			var v crs.Verdict
			x.Needed, v = p.ruleSet.ExceptionsFor(kept.request, p.settings, p.exceptions)
			x.Passes, x.Limit = !v.Refused, v.Exceeded
			break
		}
	}
	return x
}

// shownText returns the text that a rule matched, redacted as in the payload log.
func (g *Gateway) shownText(f *crs.Finding) string {
	red := g.deps.AccessLog.Redactor()
	if red == nil {
		return f.Text
	}
	name := f.Argument[strings.LastIndexAny(f.Argument, ".:")+1:]
	if strings.HasPrefix(f.Argument, "REQUEST_COOKIES") {
		name = "Cookie"
	}
	return string(red.Header(nil, name, []byte(f.Text)))
}

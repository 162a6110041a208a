package firewall

import (
	"slices"
	"strings"
	"sync"
	"time"

	"sluice/waf/crs"
	"sluice/waf/event"
)

// Bounds of the rejected requests that a node remembers.
const (
	maxRejectedRequests = 2000
	maxRejectedBytes    = 16 << 20
	maxRejectedAge      = 24 * time.Hour
)

// rejectedRequest is a request that rules reject, or would in block mode, as they saw it. It is immutable.
type rejectedRequest struct {
	id, route, tenant string
	at                time.Time
	request           *crs.Request
	findings          []crs.Finding
	longText          bool // see [crs.Verdict.LongText]
	size              int
}

// rejectedRequests are the latest ones, so that an operator can allow one and try that on the spot. They never leave
// the memory of the node.
type rejectedRequests struct {
	mu   sync.Mutex         // guards the fields below; only rejected requests take it
	list []*rejectedRequest // the oldest first
	size int
}

// add remembers the request of a verdict, in place of the oldest ones.
func (k *rejectedRequests) add(ev *event.Event, v *crs.Verdict) {
	r := v.Request
	inCredential := func(f crs.Finding) bool { return strings.EqualFold(f.Argument, "REQUEST_HEADERS:Authorization") }
	if !slices.ContainsFunc(v.Findings, inCredential) {
		delete(r.Header, "Authorization")
	}
	one := &rejectedRequest{
		id: strings.Clone(ev.RequestID), route: ev.Route, tenant: strings.Clone(ev.Tenant),
		at: ev.Time, request: r, findings: v.Findings, longText: v.LongText, size: sizeOf(r) + len(v.Findings)<<10,
	}
	if one.size > maxRejectedBytes/4 {
		return
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.list = append(k.list, one)
	k.size += one.size
	k.evict(one.at)
}

// evict drops the requests that are too many or too old. The caller holds mu.
func (k *rejectedRequests) evict(now time.Time) {
	for len(k.list) > 0 {
		oldest := k.list[0]
		fits := len(k.list) <= maxRejectedRequests && k.size <= maxRejectedBytes
		if fits && now.Sub(oldest.at) <= maxRejectedAge {
			return
		}
		k.size -= oldest.size
		k.list[0] = nil
		k.list = k.list[1:]
	}
}

// find returns the first request with this id, or nil. Clients may choose their ids, and must not be able to put
// another request in the place of the one that an operator has looked at. Unless at is zero, the request must have begun
// in its millisecond.
func (k *rejectedRequests) find(id string, at, now time.Time) *rejectedRequest {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.evict(now)
	for _, one := range k.list {
		if one.id == id && (at.IsZero() || one.at.UnixMilli() == at.UnixMilli()) {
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
	Limit         string // that rejects it in spite of them
	LongText      bool   // of then, see [crs.Verdict.LongText]
}

// Replay inspects a rejected request again, by its id and its optional time. It returns nil if this node does not have
// it. inUse reports whether a route has not been removed.
func (f *Firewall) Replay(rules *Rules, id string, at time.Time, inUse func(route int) bool) *Replay {
	past := f.rejected.find(id, at, time.Now())
	if past == nil {
		return nil
	}
	x := &Replay{Route: past.route, Tenant: past.tenant, Findings: slices.Clone(past.findings), Passes: true}
	x.LongText = past.longText
	for i := range x.Findings {
		found := &x.Findings[i]
		found.Part = f.Redactor.Current().SafeText(found.Part)
		found.Text = f.redactedText(found)
	}
	for i := range rules.routes {
		p := rules.Policy(i, past.tenant).Requests
		if p == nil || rules.routes[i].name != past.route || !inUse(i) {
			continue
		}
		needed, v := p.ruleSet.ExceptionsFor(past.request, p.settings, p.exceptions)
		x.Needed = needed
		x.Passes = !v.Refused
		x.Limit = v.Exceeded
		break
	}
	return x
}

// redactedText returns the text that a rule matched, redacted as in the payload log.
func (f *Firewall) redactedText(found *crs.Finding) string {
	redactor := f.Redactor.Current()
	if redactor == nil {
		return found.Text
	}
	name := found.Argument[strings.LastIndexAny(found.Argument, ".:")+1:]
	if strings.HasPrefix(found.Argument, "REQUEST_COOKIES") {
		name = "Cookie"
	}
	return string(redactor.Header(nil, name, []byte(found.Text)))
}

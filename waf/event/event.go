// Package event writes the security log: one JSON line for each attack that was found, each measure
// against attackers and each action of an operator.
//
// A line begins with members of the access log, so that one search finds both: time, request_id, tenant,
// route, status, client_ip. Then come kind and action, and the members of that kind. Text from a client is
// escaped and cut, and values that may be secrets are redacted. Writing never waits for the disk: when a line
// cannot be taken, it is dropped and counted.
package event

import (
	"net/http"
	"net/netip"
	"strconv"
	"strings"
	"sync"
	"time"

	"sluice/telemetry"
	"sluice/telemetry/redact"
)

// Kinds of events.
const (
	Ban        = "ban"          // a ban refused or delayed a request
	BanMade    = "ban_made"     // an entry was added to the bans or the allowlist
	BanOver    = "ban_over"     // such an entry ended
	Suspicion  = "detector"     // the detector found something
	Validation = "validation"   // a request does not match the service's OpenAPI document
	Firewall   = "waf"          // the firewall found something in a request
	LeakFound  = "waf_response" // the firewall found something in a response
	Connection = "connection"   // a connection was refused or ended
	Audit      = "audit"        // an operator has changed something, or tried to
)

// Event is one event. Zero fields are left out.
type Event struct {
	Time      time.Time
	RequestID string
	Tenant    string
	Route     string
	Status    int
	Client    netip.Addr
	Kind      string
	Action    string

	Rule    string // the rule of the detector or of validation, or the ids of the firewall's rules
	Target  string // the target of a ban, or the part of a request that matched
	Reason  string // from an operator or the detector
	By      string // who added a ban or made a change
	ByIP    string // the operator's address; not in Client, which other programs ban
	Details string // the settings after a change
	Until   time.Time
	Strikes int
	Count   float64
	Limit   float64
	Method  string
	Path    string
	Agent   string
}

// Writer takes the lines, as a [telemetry.Stream] does.
type Writer interface {
	telemetry.Writer
	WritePriority(line []byte)
}

// Log writes events. It is safe for concurrent use. A nil Log writes nothing.
type Log struct {
	to     Writer
	redact redact.Source

	mu      sync.Mutex
	counts  map[[3]string]uint64 // guarded by mu; by kind, action and tenant
	attacks uint64               // guarded by mu
}

// New returns a log that writes to w.
func New(w Writer, r redact.Source) *Log {
	return &Log{to: w, redact: r, counts: make(map[[3]string]uint64)}
}

// Bounds of a line's texts, in bytes, and of the tenants that the metric counts separately.
const (
	maxWord    = 128
	maxText    = 600
	maxTenants = 200
)

var buffers = sync.Pool{New: func() any { return new([telemetry.MaxLine]byte) }}

// Write writes e.
func (l *Log) Write(e *Event) {
	if l == nil {
		return
	}
	l.count(e)
	line := buffers.Get().(*[telemetry.MaxLine]byte)
	l.to.Write(l.append(line[:0], e, l.redact.Current().ShortText(e.Target)))
	buffers.Put(line)
}

// WriteAudit writes an operator's action. No metric counts it, because people alert on the sum of all events.
func (l *Log) WriteAudit(e Event) {
	e.Kind = Audit
	e.Reason = l.redact.Current().SafeText(e.Reason)
	e.Details = l.redact.Current().SafeIdentifier(e.Details)
	if e.Status >= http.StatusBadRequest { // its target is unchecked text, and any viewer could fill the reserve
		l.to.Write(l.append(nil, &e, l.redact.Current().ShortText(e.Target)))
		return
	}
	l.to.WritePriority(l.append(nil, &e, l.redact.Current().SafeIdentifier(e.Target)))
}

func (l *Log) count(e *Event) {
	l.mu.Lock()
	defer l.mu.Unlock()
	key := [3]string{e.Kind, e.Action, e.Tenant}
	if _, known := l.counts[key]; !known {
		if len(l.counts) >= maxTenants && e.Tenant != "" {
			key[2] = "other"
		} else {
			key[2] = strings.Clone(e.Tenant)
		}
	}
	l.counts[key]++
	if e.isAttack() {
		l.attacks++
	}
}

// Collect emits the metrics.
func (l *Log) Collect(emit telemetry.Emit) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for key, n := range l.counts {
		emit("sluice_security_events_total", float64(n), key[0], key[1], key[2])
	}
}

func (l *Log) append(b []byte, e *Event, safeTarget string) []byte {
	b = append(telemetry.AppendTime(append(b, `{"time":"`...), e.Time), '"')
	b = telemetry.AppendMember(b, "request_id", e.RequestID, maxWord)
	b = telemetry.AppendMember(b, "tenant", e.Tenant, maxWord)
	b = telemetry.AppendMember(b, "route", e.Route, maxWord)
	if e.Status != 0 {
		b = strconv.AppendInt(append(b, `,"status":`...), int64(e.Status), 10)
	}
	if e.Client.IsValid() {
		b = append(e.Client.AppendTo(append(b, `,"client_ip":"`...)), '"')
	}
	b = telemetry.AppendMember(b, "kind", e.Kind, maxWord)
	b = telemetry.AppendMember(b, "action", e.Action, maxWord)
	b = telemetry.AppendMember(b, "rule", e.Rule, maxWord)
	b = telemetry.AppendMember(b, "target", safeTarget, 2*maxWord)
	b = telemetry.AppendMember(b, "reason", e.Reason, maxText)
	b = telemetry.AppendMember(b, "by", e.By, maxWord)
	b = telemetry.AppendMember(b, "operator_ip", e.ByIP, maxWord)
	b = telemetry.AppendMember(b, "details", e.Details, 3*maxText)
	if !e.Until.IsZero() {
		b = append(telemetry.AppendTime(append(b, `,"until":"`...), e.Until), '"')
	}
	if e.Strikes != 0 {
		b = strconv.AppendInt(append(b, `,"strikes":`...), int64(e.Strikes), 10)
	}
	if e.Count != 0 {
		b = strconv.AppendFloat(append(b, `,"count":`...), e.Count, 'f', 0, 64)
		b = strconv.AppendFloat(append(b, `,"limit":`...), e.Limit, 'f', 0, 64)
	}
	b = telemetry.AppendMember(b, "method", e.Method, maxWord)
	b = telemetry.AppendMember(b, "path", l.redact.Current().ShortPath(e.Path), maxText)
	b = telemetry.AppendMember(b, "user_agent", l.redact.Current().ShortText(e.Agent), 2*maxWord)
	return append(b, '}')
}

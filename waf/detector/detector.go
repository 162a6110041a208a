package detector

import (
	"cmp"
	"context"
	"hash/maphash"
	"log/slog"
	"math/bits"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"sluice/telemetry"
	"sluice/waf/bans"
)

// Signal is a set of faults of one request.
type Signal uint8

// The signals.
const (
	AuthFailure Signal = 1 << iota // a credential or a log-in was wrong
	Refused                        // no credential, no permission, no such path or method
	Limited                        // over a limit
	Attack                         // the firewall found something
	Malformed                      // it is not HTTP, or not well-formed
	numSignals  = 5
)

// Observation is one request that has ended. The detector copies what it keeps.
type Observation struct {
	Time      time.Time
	Address   netip.Addr // the zero Addr: not counted, for example because it is on the allowlist
	Subject   string     // verified; "": none, or on the allowlist
	MemberOf  string     // the tenant within which Subject is counted and banned; "": it is in all tenants
	Key       string     // like Subject
	Maker     string     // the subject of the customer who has made Key in self-service; "": nobody
	Tenant    string
	Route     string
	RequestID string
	Path      string // distinguishes refusals
	Agent     string // the User-Agent
	// Credential distinguishes failed credentials. Only its hash is used. "": unknown.
	Credential string
	Guess      Guess // brute_force counts the failures with the same one once; 0: it counts each
	Blocked    Guess // the same for attacks, of a request that the firewall has kept from the service
	ByService  bool  // a service has rejected Guess, so some of its repeats count
	Signals    Signal
	Attempt    Attempt
	ByMachine  bool // the attempt has the secret of an OAuth client, and no password
	Spared     bool // the detector has banned the address, and the request has passed by its credential
	Good       bool // the status was below 400
	Failed     bool // the service or the gateway failed (5xx)
}

// Bans is where the detector adds its bans; *bans.Registry is one.
type Bans interface {
	Find(bans.List, bans.Target) *bans.Entry
	Add(bans.Entry) (bans.Entry, error)
}

// Options are the dependencies of a detector.
type Options struct {
	Bans   Bans
	Report func(*Finding) // must not block; may be nil
	Log    *slog.Logger
	// Clients bounds how many addresses, subjects and keys are tracked. The default is 65536.
	Clients int
}

const maxTracked = 4096 // clients that were above the minimum of a surge

// Detector watches the requests of this node.
type Detector struct {
	bans       Bans
	reportFunc func(*Finding)
	log        *slog.Logger
	settings   atomic.Pointer[Settings]
	windows    table
	findings   [numRules][2]atomic.Uint64 // [0] without, [1] with a ban
	sharing    sharer
	failed     telemetry.Recent // a ban

	counts     atomic.Pointer[sketch] // requests of this tick, by client
	nextCounts *sketch                // belongs to Run
	tenants    byName[tenant]
	blame      attribution
	offenders  offenders
	unbanned   unbanned

	mu      sync.Mutex
	tracked map[uint64]*tracked     // guarded by mu; by hash
	waiting map[waiting]Observation // guarded by mu; the request that exceeded the limit
}

// waiting is a caller with too many faults that cannot be judged yet.
type waiting struct {
	rule   Rule
	target bans.Target
}

// maxWaiting bounds the callers that wait for a verdict.
const maxWaiting = 4096

// tracked is a client that was above the minimum of a surge, so that its traffic is compared with its past.
type tracked struct {
	target bans.Target
	usual  baseline
	last   Observation // one of its requests, without strings from the request's buffers
	idle   int         // ticks
}

// New returns a detector that is off until [Detector.Use].
func New(o Options) *Detector {
	d := &Detector{
		bans: o.Bans, reportFunc: o.Report, log: cmp.Or(o.Log, slog.New(slog.DiscardHandler)), nextCounts: new(sketch),
		tracked: map[uint64]*tracked{}, waiting: map[waiting]Observation{},
	}
	d.windows.seed = maphash.MakeSeed()
	d.blame.began = time.Now().Add(-2 * knownFor).Unix()
	d.windows.limit = max(1, cmp.Or(o.Clients, 1<<16)/shards)
	d.counts.Store(new(sketch))
	d.settings.Store(&Settings{off: true})
	return d
}

// Use sets the settings. Counts are kept.
func (d *Detector) Use(s *Settings) { d.settings.Store(s) }

// Enforces reports whether the detector bans.
func (d *Detector) Enforces() bool { return d.settings.Load().enforce }

// Observe counts a request that has ended. It may ban the sender.
func (d *Detector) Observe(o *Observation) {
	s := d.settings.Load()
	if s.off {
		return
	}
	by := d.countRequest(s, o)
	at := d.sourceOf(o, &by)
	d.blame.recordOutcome(o, &at)
	if o.Attempt != 0 {
		at.loginSuccessNS = d.blame.logins.record(o, d.windows.seed)
	}
	if o.Signals == 0 {
		return
	}
	d.offenders.add(o, d.windows.seed)
	for r := range numWindows {
		lacksCredential := r == Stuffing && o.Credential == ""
		if o.Signals&ruleInputs[r].signals == 0 || lacksCredential {
			continue
		}
		for _, kind := range ruleInputs[r].kinds {
			if ruleInputs[r].alwaysAddress || o.countsAs(kind, ruleInputs[r].kinds) {
				d.count(s, r, kind, o, &at)
			}
		}
	}
	if o.Spared && o.MemberOf != "" && o.Signals&AuthFailure != 0 {
		d.countAcrossTenants(s, *o, at)
	}
}

// countsAs reports whether a rule that counts these kinds of clients counts the request for one of them. If it counts
// the sender's subject or key, it leaves out the address, which others may share.
func (o *Observation) countsAs(kind bans.Kind, kinds []bans.Kind) bool {
	return kind != bans.Address || !slices.ContainsFunc(kinds, func(k bans.Kind) bool { return o.value(k) != "" })
}

// value returns the identity of the given kind, "" for none.
func (o *Observation) value(kind bans.Kind) string {
	switch kind {
	case bans.Subject:
		return o.Subject
	case bans.Key:
		return o.Key
	}
	return ""
}

// hashOf returns the hash under which the sender of o is counted for kind.
func (d *Detector) hashOf(kind bans.Kind, o *Observation) (hash uint64, ok bool) {
	if kind == bans.Address {
		return d.windows.hashAddr(o.Address), o.Address.IsValid()
	}
	v := o.value(kind)
	hash = d.windows.hash(kind, v)
	if kind == bans.Subject && o.MemberOf != "" {
		hash += bits.RotateLeft64(d.windows.hash(bans.Tenant, o.MemberOf), 1) // so that the two cannot be swapped
	}
	return hash, v != ""
}

func (o *Observation) target(kind bans.Kind) bans.Target {
	switch kind {
	case bans.Address:
		return targetOf(o.Address)
	case bans.Subject:
		return bans.Member(o.MemberOf, o.Subject)
	}
	return bans.Target{Kind: kind, Value: o.value(kind)}
}

func (d *Detector) count(s *Settings, r Rule, kind bans.Kind, o *Observation, source *faultSource) {
	hash, ok := d.hashOf(kind, o)
	l := &s.rules[r]
	if !ok || l.count == 0 {
		return
	}
	var thing uint64
	if ruleInputs[r].distinct {
		text := o.Path
		if r == Stuffing {
			text = o.Credential
		}
		thing = maphash.String(d.windows.seed, text)
	}
	now := o.Time.UnixNano()
	var n float64
	var toShare uint32
	verdict := causeUnknown
	d.windows.with(hash, now, func(c *client) {
		w := c.window(r, now)
		if w.guesses.excuses(r, o, l.per) {
			return
		}
		n = w.add(now, l.per, thing)
		w.lastFault = *source
		w.unshared++
		w.tenants.add(source.tenant)
		w.streak.add(now, n >= l.threshold(source)/2)
		if n >= suspectFrom && c.target.Value == "" {
			c.target = o.target(kind)
			c.target.Value = strings.Clone(c.target.Value) // it may be part of the request's buffers
		}
		if d.sharing.send != nil && n >= shareFrom {
			toShare = d.blame.shareable(r, kind, w, now)
		}
		verdict = d.verdict(l, r, kind, w, n, now)
	})
	if toShare > 0 && !ruleInputs[r].distinct {
		d.sharing.add(sharedCountOf(r, kind, o), toShare)
	}
	if verdict != causeUnknown {
		d.reportCount(s, r, kind, n, o, verdict)
	} else if n >= l.threshold(source) {
		d.judgeLater(r, kind, o)
	}
}

// judgeLater schedules a verdict on a caller, in case no further fault leads to one.
func (d *Detector) judgeLater(r Rule, kind bans.Kind, o *Observation) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if _, known := d.waiting[waiting{r, o.target(kind)}]; !known && len(d.waiting) < maxWaiting {
		last := o.detached()
		d.waiting[waiting{r, last.target(kind)}] = last
	}
}

// detached returns what a finding needs of o, without references to the request's buffers.
func (o *Observation) detached() Observation {
	return Observation{
		Time: o.Time, Address: o.Address, Subject: strings.Clone(o.Subject), Key: strings.Clone(o.Key),
		Tenant: strings.Clone(o.Tenant), MemberOf: strings.Clone(o.MemberOf),
		Route: o.Route, RequestID: strings.Clone(o.RequestID),
	}
}

// judgeWaiting judges the callers for whom it was too early.
func (d *Detector) judgeWaiting(now time.Time) {
	s := d.settings.Load()
	due := make(map[waiting]Observation)
	d.mu.Lock()
	for w, o := range d.waiting {
		if now.Sub(o.Time) >= judgeDelay {
			due[w] = o
			delete(d.waiting, w)
		}
	}
	d.mu.Unlock()
	for w, o := range due {
		o.Time = now
		kind := w.target.KindOn(bans.Detected)
		if n, verdict := d.recount(s, w.rule, kind, &o, 0); verdict != causeUnknown {
			d.reportCount(s, w.rule, kind, n, &o, verdict)
		}
	}
}

// recount adds faults that other nodes saw, if any, and judges the caller again. A node that saw no fault of the caller
// leaves the verdict to the others.
func (d *Detector) recount(s *Settings, r Rule, kind bans.Kind, o *Observation, more float64) (n float64, v cause) {
	hash, ok := d.hashOf(kind, o)
	l := &s.rules[r]
	now := o.Time.UnixNano()
	v = causeUnknown
	if s.off || !ok || l.count == 0 {
		return 0, v
	}
	d.windows.with(hash, now, func(c *client) {
		if more > 0 || c.windows[r] != nil {
			w := c.window(r, now)
			n = w.addSome(now, l.per, more)
			if w.lastFault.outcomes != nil {
				v = d.verdict(l, r, kind, w, n, now)
			}
		}
	})
	return n, v
}

// threshold returns how many faults are too many for a caller whose last fault had the given source.
func (l *limits) threshold(source *faultSource) float64 {
	switch {
	case source.tenant != 0:
		return l.count * credentialFactor * tenantsFactor
	case source.credential != 0:
		return l.count * credentialFactor
	}
	return l.count
}

// verdict judges a caller with n faults. It returns causeUnknown while they are not too many, or when it is too
// early. After any other verdict the count starts again.
func (d *Detector) verdict(l *limits, r Rule, kind bans.Kind, w *window, n float64, nowNS int64) cause {
	if n < l.threshold(&w.lastFault) || (w.lastFault.tenant != 0 && !w.tenants.isFull()) {
		return causeUnknown
	}
	v := d.blame.attribute(r, kind, w, nowNS)
	if since := w.firstNS; v != causeUnknown {
		w.clear()
		if v != causeCaller {
			w.firstNS = since // the next verdict concerns the same failure
		}
	}
	return v
}

// window returns the client's window for a rule. It makes one if necessary.
func (c *client) window(r Rule, nowNS int64) *window {
	w := c.windows[r]
	if w == nil {
		w = &window{startNS: nowNS}
		if ruleInputs[r].distinct {
			w.distinct = new(distinct)
		}
		c.windows[r] = w
	}
	return w
}

// Run makes the ticks, sends counts to the other nodes and judges waiting callers, until ctx is done.
func (d *Detector) Run(ctx context.Context) error {
	ticks, late := time.Tick(Tick), time.Tick(time.Second)
	var share <-chan time.Time
	if d.sharing.send != nil {
		share = time.Tick(shareTick)
	}
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-share:
			d.sharing.flush()
		case now := <-late:
			d.judgeWaiting(now)
		case now := <-ticks:
			d.tick(now)
		}
	}
}

// Collect emits the metrics.
func (d *Detector) Collect(emit telemetry.Emit) {
	for r := range numRules {
		for i, banned := range [2]string{"no", "yes"} {
			if n := d.findings[r][i].Load(); n > 0 {
				emit("sluice_detector_findings_total", float64(n), r.String(), banned)
			}
		}
	}
	emit("sluice_detector_clients", float64(d.windows.size.Load()))
	if d.sharing.send != nil {
		emit("sluice_detector_untold_total", float64(d.sharing.dropped.Load()))
	}
}

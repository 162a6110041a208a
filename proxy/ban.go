package proxy

import (
	"net/netip"
	"strconv"
	"time"

	"sluice/conf"
	"sluice/internal/wait"
	"sluice/waf/bans"
	"sluice/waf/detector"
	"sluice/waf/geo"
)

// banCheck is the result of the ban checks for one request. It is part of the request state.
type banCheck struct {
	bans            bans.View
	allowlisted     bool        // an allowlist has the address
	identityAllowed bool        // an allowlist has the identity
	pendingBan      *bans.Entry // applies unless the credential turns out to be an allowed one
}

// Limits of tarpits, which delay requests of banned clients.
const (
	tarpitDelay = 3 * time.Second
	maxTarpits  = 1024 // requests that wait at once, so that tarpits cannot exhaust the gateway
)

// denylisted stands in for a ban when a denylist refuses an address.
var denylisted = bans.FromConfig(bans.Target{}, bans.Block, "the address is on a denylist", endOfTime)

// isAllowlisted reports whether an allowlist has the address. Then no ban applies to it.
func (s *snapshot) isAllowlisted(v *bans.View, client netip.Addr, now time.Time) bool {
	return s.security.addressLists.allow.Contains(client) || v.AllowsAddress(client, now)
}

// addressBan returns what refuses or delays a request before its credential is known, or nil: an address list, a
// ban, or the country or network of the client. It does not look at the allowlist.
func (s *snapshot) addressBan(v *bans.View, client netip.Addr, path, agent string, now time.Time) *bans.Entry {
	if s.security.addressLists.Denied(client) {
		return denylisted
	}
	c := s.caller(v, client, path, agent)
	ban := v.BeforeAuth(&c, now)
	if !refuses(ban) {
		if denied := s.geoIP.banFor(&c); denied != nil {
			return denied
		}
	}
	return ban
}

// caller returns a client as bans name it. Its location is looked up only when something depends on it.
func (s *snapshot) caller(v *bans.View, client netip.Addr, path, agent string) bans.Caller {
	c := bans.Caller{Address: client, Path: path, Agent: agent}
	if s.geoIP != nil && (s.geoIP.refusesAny || v.NeedsGeoIP()) {
		c.Country, c.ASN = s.geoIP.countryDB.Country(client), s.geoIP.asnDB.ASN(client)
	}
	return c
}

// refuses reports whether a ban refuses requests. A tarpit delays them and then admits them.
func refuses(ban *bans.Entry) bool { return ban != nil && ban.Action != bans.Tarpit }

// checkBans refuses banned clients by their address and by what the request contains, such as its path. An
// allowlist overrides every ban.
//
// If some identities are allowed, a request with a credential is not refused yet. [Gateway.authorize] refuses it
// unless the credential belongs to such an identity.
func (g *Gateway) checkBans(req *request) *refusal {
	snap, client := req.snapshot, req.origin.client
	req.banCheck.bans = bans.NewView(g.deps.Bans, snap.bans)
	v := &req.banCheck.bans
	if snap.isAllowlisted(v, client, req.start) {
		req.banCheck.allowlisted = true
		return nil
	}
	ban := snap.addressBan(v, client, req.path, req.record.UserAgent, req.start)
	if ban != nil && v.AllowsIdentities() && req.mayHaveCredential() {
		req.banCheck.pendingBan = ban
		return nil
	}
	return g.applyBan(req, ban)
}

// banIdentity returns the caller's identity as bans name it.
func (req *request) banIdentity(v *bans.View) bans.Identity {
	id := bans.Identity{Route: req.route.name}
	if v.Combines() {
		id.Caller = req.snapshot.caller(v, req.origin.client, req.path, req.record.UserAgent)
	}
	if req.identity.Authenticated() {
		id.Tenant = req.tenant
		id.Subject = req.identity.Subject
		id.Key = req.record.KeyID
	}
	return id
}

// applyBan applies a ban, unless that is nil. It returns nil if the request may pass.
func (g *Gateway) applyBan(req *request, ban *bans.Entry) *refusal {
	if ban == nil {
		return nil
	}
	if ban.Hit(req.start) { // at most once a second, so that a flood of requests does not flood the log
		g.logBanHit(req, ban)
	}
	switch ban.Action {
	case bans.Challenge:
		return &refusal{code: codeAbnormalUsage, retry: min(ban.Remaining(req.start), time.Hour), cause: banned{ban}}
	case bans.Tarpit:
		if g.tarpits.Take(1, maxTarpits) {
			defer g.tarpits.Release(1)
			_ = wait.Sleep(req.r.Context(), tarpitDelay) // or until the client has gone
			return nil
		}
		return &refusal{code: codeAbnormalUsage, retry: tarpitDelay, cause: banned{ban}}
	}
	return &refusal{code: codeBlocked, cause: banned{ban}}
}

// banned is the cause of a refusal by a ban, for the access log.
type banned struct{ *bans.Entry }

func (b banned) Error() string {
	if b.Value == "" {
		return b.Reason
	}
	return "banned: " + b.Target.String() + ": " + b.Reason
}

// compileBans compiles the bans and the detector's settings.
func (c *compiler) compileBans() {
	var entries []*bans.Entry
	for i, b := range c.doc.WAF.Bans {
		path := "waf.bans[" + strconv.Itoa(i) + "]"
		target, err := bans.ParseTarget(b.Target)
		c.fault(path+".target", err)
		if err := target.Misread(); err != nil {
			at := path + ".target"
			c.problems = append(c.problems,
				conf.Problem{Position: c.doc.Pos(at), Path: at, Severity: conf.SeverityWarning, Message: err.Error()})
		}
		action, err := bans.ParseAction(b.Action)
		c.fault(path+".action", err)
		entries = append(entries, bans.FromConfig(target, action, b.Reason, b.Until.Time))
	}
	if c.problems.Err() == nil {
		c.out.bans = bans.NewSet(entries)
	}
	c.out.detector = detector.Compile(c.doc.WAF.Detector)
}

// FileBans returns the bans of the current configuration, or nil if there is none yet.
func (g *Gateway) FileBans() []*bans.Entry { return g.live().bans.Entries() }

// useSecurity passes the detector's settings and the GeoIP databases of a snapshot to their components.
func (g *Gateway) useSecurity(snap *snapshot) {
	if g.deps.Detector != nil {
		g.deps.Detector.Use(snap.detector)
	}
	if g.deps.GeoIP != nil {
		var inUse []*geo.Database
		if snap.geoIP != nil {
			inUse = append(inUse, snap.geoIP.countryDB, snap.geoIP.asnDB)
		}
		g.deps.GeoIP.Use(inUse...)
	}
}

package ban

import (
	"net/netip"
	"time"

	"sluice/proxy/reject"
	"sluice/waf/bans"
)

// View has the rules and the bans of one moment. Two views are equal if nothing was decided between them.
type View struct {
	rules *Rules
	bans  bans.View
}

// View returns the view of this moment.
func (r *Rules) View() View {
	var registry *bans.Registry
	if r.node != nil { // before the first configuration there is none
		registry = r.node.Bans
	}
	return View{r, bans.NewView(registry, r.file)}
}

// Visit is a request as bans see it.
type Visit struct {
	Address     netip.Addr
	Path, Agent string

	Route                string
	RouteIndex           int
	Tenant, Subject, Key string // empty without a credential
	Makers               bans.Makers
	Spared               bool // an automatic ban of the address does not apply
}

// denylisted stands in for a ban when a denylist rejects an address.
var denylisted = bans.FromConfig(bans.Target{}, bans.Block, "the address is on a denylist", endOfTime)

// allowsAddress reports whether an allowlist has the address. Then no ban applies to it.
func (v *View) allowsAddress(a netip.Addr, now time.Time) bool {
	return v.rules.lists.allow.Contains(a) || v.bans.AllowsAddress(a, now)
}

// Exemption is a [bans.Exemption].
func (v *View) Exemption(network netip.Prefix, id *bans.Identity, now time.Time) string {
	if v.rules.lists.allow.Covers(network) {
		return bans.ByAllowlist
	}
	if e := v.bans.Allowance(network, id, now); e != nil {
		return e.Target.String()
	}
	return ""
}

// beforeAuth returns the entry that rejects or delays a request before its credential is known, or nil: that of an
// address list, a ban, or the client's country or network. It does not look at the allowlist.
func (v *View) beforeAuth(visit *Visit, now time.Time) *bans.Entry {
	if v.rules.lists.denies(visit.Address) {
		return denylisted
	}
	c := v.caller(visit)
	ban := v.bans.BeforeAuth(&c, now)
	if !rejects(ban) || isAutomatic(ban) {
		if denied := v.rules.geo.banFor(&c); denied != nil {
			return denied
		}
	}
	if visit.Spared && isAutomatic(ban) {
		return nil
	}
	return ban
}

// isAutomatic reports whether the detector has made a ban. Its bans are searched last, so they hide no other.
func isAutomatic(ban *bans.Entry) bool { return ban != nil && ban.List == bans.Detected }

// caller returns a client as bans name it. Its location is looked up only when something depends on it.
func (v *View) caller(visit *Visit) bans.Caller {
	c := bans.Caller{Address: visit.Address, Path: visit.Path, Agent: visit.Agent}
	if g := v.rules.geo; g != nil && (g.rejectsAny || v.bans.NeedsGeoIP()) {
		c.Country, c.ASN = v.rules.Locate(visit.Address)
	}
	return c
}

// identity returns the caller's identity as bans name it.
func (v *View) identity(visit *Visit) bans.Identity {
	id := bans.Identity{
		Route: visit.Route, Tenant: visit.Tenant, Subject: visit.Subject, Key: visit.Key, Makers: visit.Makers,
	}
	if v.bans.Combines() {
		id.Caller = v.caller(visit)
	}
	return id
}

// rejects reports whether a ban rejects requests. A tarpit delays them and then admits them.
func rejects(ban *bans.Entry) bool { return ban != nil && ban.Action != bans.Tarpit }

// Rejects reports whether a new request like an earlier one would be rejected. Any goroutine may call it.
func (v *View) Rejects(visit *Visit, now time.Time) bool {
	if v.rules.listsOf(visit.RouteIndex, visit.Route).denies(visit.Address) {
		return true
	}
	id := v.identity(visit)
	if v.allowsAddress(visit.Address, now) || v.bans.AllowsIdentity(&id, now) {
		return false
	}
	return rejects(v.beforeAuth(visit, now)) || rejects(v.bans.AfterAuth(&id, now))
}

// RejectPerson returns the rejection for a person who is blocked on all routes, or whose tenant is, or else nil.
func (v *View) RejectPerson(tenant, subject string, from netip.Addr, now time.Time) *reject.Rejection {
	id := bans.Identity{Tenant: tenant, Subject: subject}
	ban := v.bans.AfterAuth(&id, now)
	if ban == nil || ban.Action != bans.Block || v.bans.AllowsIdentity(&id, now) || v.allowsAddress(from, now) {
		return nil
	}
	return reject.Because(reject.Blocked, banned{ban})
}

// banned is the cause of a rejection by a ban, for the access log.
type banned struct{ *bans.Entry }

func (b banned) Error() string {
	if b.Value == "" {
		return b.Reason
	}
	return "banned: " + b.Target.String() + ": " + b.Reason
}

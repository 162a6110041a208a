package conf

import (
	"fmt"
	"math"
)

func (v *validator) limits() {
	tiers := sortedKeys(v.doc.Tiers)
	for at, name := range members("tiers", v.doc.Tiers) {
		v.tier(at, name)
	}
	l := &v.doc.Limits
	switch {
	case l.Key != "" && len(l.Key) < 16:
		v.errorf("limits.key", "use the output of: openssl rand -base64 24", "the key has fewer than 16 characters")
	case l.Key == "" && v.doc.Redis != nil && v.doc.Cluster == nil && !v.broken("limits.key"):
		v.errorf("redis", "add limits: {key: …}, the same on all nodes, "+
			"such as the output of: openssl rand -base64 24; or a cluster section",
			"nodes that share Redis without a cluster have no common key to count under")
	}
	asksToShare := l.ShareAddresses && v.given("limits.share_addresses")
	if asksToShare && v.doc.Redis != nil && v.doc.Cluster == nil {
		v.advisef("limits.share_addresses", "add a cluster section, or remove this setting",
			"nodes that share only Redis still count addresses separately")
	}
	v.limit("limits.anonymous", l.Anonymous)
	v.limit("limits.address", l.Address)
	if v.given("tiers") && !v.given("limits.default_tier") {
		// The default tier is standard. Without a tier of that name, the file must choose one.
		if _, ok := v.doc.Tiers[l.DefaultTier]; !ok && !v.broken("tiers") && !v.broken("limits.default_tier") {
			hint := "name a tier"
			if len(tiers) > 0 {
				hint = "add limits: {default_tier: " + tiers[0] + "}, or another of the tiers"
			}
			v.dec.at(v.doc.Pos("tiers"), "limits.default_tier",
				fmt.Sprintf("the default tier is %q, which is not among the tiers", l.DefaultTier), hint)
		}
		return
	}
	v.reference("limits.default_tier", l.DefaultTier, "tier", tiers)
}

// maxRefill limits how long a used burst takes to refill, so that the limiter's arithmetic in nanoseconds
// cannot overflow.
const maxRefill = 366 * Day

// limit checks that a limit makes sense as a whole.
func (v *validator) limit(path string, l *Limit) {
	if l == nil {
		return
	}
	v.period(path, l)
	if l.Burst == nil || l.Requests == 0 || l.Burst.Rate == 0 || v.broken(path) {
		return
	}
	if l.Burst.Size > l.Requests {
		v.warnf(path+".burst.size", fmt.Sprintf("write at most %d", l.Requests),
			"the quota of %d requests ends before a burst of %d does", l.Requests, l.Burst.Size)
	}
	if refill := float64(l.Burst.Size) / l.Burst.Rate.PerSecond(); refill > maxRefill.Std().Seconds() {
		v.errorf(v.eitherGiven(path+".burst.size", path+".burst.rate"), "write a smaller size or a higher rate",
			"a burst of %d takes longer than %v to come back at this rate", l.Burst.Size, maxRefill)
		return
	}
	// The burst limit admits this many requests in one window. More of the quota cannot be used.
	reach := l.Burst.Rate.PerSecond()*l.Per.Std().Seconds() + float64(l.Burst.Size)
	if reach < float64(l.Requests) {
		v.warnf(path+".burst.rate", "raise the rate, or lower requests",
			"at this rate only %.0f of the %d requests can be used in %s",
			math.Floor(reach), l.Requests, l.Per.article())
	}
}

// period checks the settings of the window.
func (v *validator) period(path string, l *Limit) {
	if v.broken(path) || v.broken(path+".per") {
		return
	}
	if !l.Per.Calendar() {
		if v.given(path + ".time_zone") {
			v.errorf(path+".time_zone", "write per: day, week or month, or remove it",
				"a window of %v is the same in all time zones", l.Per)
		}
		return
	}
	if l.Window == "sliding" {
		v.errorf(path+".window", "remove it, or write the window's length, such as per: 30d",
			"a %v of the calendar does not slide", l.Per)
	}
	v.timeZone(path+".time_zone", l.TimeZone)
}

// fixedCost checks that each limit that applies to the route can admit at least one request.
func (v *validator) fixedCost(path string, rt *Route) {
	if rt.QuotaCost().Each <= 1 {
		return
	}
	check := func(name string, l Limit) {
		switch {
		case l.Requests == 0:
		case l.Requests < rt.Cost.Each:
			v.errorf(path+".cost", "write a smaller cost, or raise the limit",
				"one request costs %d, but %s admits %d in %s", rt.Cost.Each, name, l.Requests, l.Per.article())
		case l.Burst != nil && l.Burst.Size < rt.Cost.Each:
			v.errorf(path+".cost", "write a smaller cost, or raise burst.size",
				"one request costs %d, but %s admits bursts of %d", rt.Cost.Each, name, l.Burst.Size)
		}
	}
	if rt.EnforcedLimit() != nil && rt.Limit.Cost == nil {
		check("the route's limit", rt.Limit.Limit)
	}
	tiers := rt.Tiers
	if len(tiers) == 0 {
		tiers = sortedKeys(v.doc.Tiers)
	}
	for _, name := range tiers {
		for _, l := range v.doc.Tiers[name].enforced() {
			if l.Covers(rt.Name) {
				check("tier "+name, l.Limit)
			}
		}
	}
}

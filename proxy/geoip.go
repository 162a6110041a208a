package proxy

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"time"

	"sluice/conf"
	"sluice/waf/bans"
	"sluice/waf/geo"
)

// geoRules are the GeoIP databases of a configuration, and the countries and networks that it refuses.
type geoRules struct {
	countryDB, asnDB *geo.Database
	refusesAny       bool
	deny, allow      map[string]*bans.Entry // by country; an empty allow means every country
	denyASN          map[string]*bans.Entry
}

// countryNotServed stands in for a ban when a country is not on the list of allowed ones.
var countryNotServed = bans.FromConfig(bans.Target{}, bans.Block, "the country is not one of those that are served",
	endOfTime)

// endOfTime is the end of bans and credentials that do not expire.
var endOfTime = time.Date(9999, 1, 1, 0, 0, 0, 0, time.UTC)

// banFor returns the entry by which the configuration refuses the caller's country or network, or nil.
func (r *geoRules) banFor(c *bans.Caller) *bans.Entry {
	if r == nil || !r.refusesAny {
		return nil
	}
	e := cmp.Or(r.deny[c.Country], r.denyASN[c.ASN])
	if e == nil && len(r.allow) > 0 && r.allow[c.Country] == nil {
		return countryNotServed
	}
	return e
}

// GeoIP returns the country and the autonomous system of an address from the current databases, "" if unknown.
func (g *Gateway) GeoIP(a netip.Addr) (country, asn string) {
	snap := g.live()
	if snap.geoIP == nil {
		return "", ""
	}
	return snap.geoIP.countryDB.Country(a), snap.geoIP.asnDB.ASN(a)
}

// compileGeoIP opens the databases and compiles what is refused.
func (c *compiler) compileGeoIP() {
	settings := c.doc.WAF.Geo
	if settings == nil {
		return
	}
	if c.g.deps.GeoIP == nil {
		c.fault("waf.geo", errors.New("GeoIP databases are not available in this process"))
		return
	}
	p := &geoRules{refusesAny: len(settings.Deny)+len(settings.Allow)+len(settings.DenyASN) > 0}
	var err error
	p.countryDB, err = c.g.deps.GeoIP.Open(settings.Database)
	c.fault("waf.geo.database", err)
	p.asnDB = p.countryDB
	if settings.ASN != "" {
		p.asnDB, err = c.g.deps.GeoIP.Open(settings.ASN)
		c.fault("waf.geo.asn", err)
	}
	p.deny, p.allow = geoBans(bans.Country, settings.Deny), geoBans(bans.Country, settings.Allow)
	p.denyASN = geoBans(bans.ASN, settings.DenyASN)
	c.out.geoIP = p
	if p.countryDB != nil && len(p.deny)+len(p.allow) > 0 {
		c.warn("waf.geo.database", p.countryDB.CheckCountries())
	}
	if p.asnDB != nil && len(p.denyASN) > 0 {
		c.warn("waf.geo.deny_asn", p.asnDB.CheckSystems())
	}
}

// warn is fault for what does not keep a configuration from being used.
func (c *compiler) warn(path string, err error) {
	if err != nil {
		c.problems = append(c.problems, conf.Problem{
			Position: c.doc.Pos(path), Path: path, Severity: conf.SeverityWarning, Message: err.Error(),
		})
	}
}

func geoBans[T string | int](kind bans.Kind, values []T) map[string]*bans.Entry {
	m := make(map[string]*bans.Entry, len(values))
	for _, value := range values {
		v := fmt.Sprint(value)
		m[v] = bans.FromConfig(bans.Target{Kind: kind, Value: v}, bans.Block, "refused by waf.geo", endOfTime)
	}
	return m
}

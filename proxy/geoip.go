package proxy

import (
	"errors"
	"net/netip"
	"strconv"
	"time"

	"sluice/waf/bans"
	"sluice/waf/geo"
)

// geoRules are the GeoIP databases of a configuration, and the countries and networks that it refuses.
type geoRules struct {
	countryDB, asnDB *geo.Database
	refusesAny       bool
	deny, allow      map[string]*bans.Entry // by country; a nil allow means every country
	denyASN          map[string]*bans.Entry
}

// countryNotServed stands in for a ban when a country is not on the list of allowed ones.
var countryNotServed = bans.FromConfig(bans.Target{}, bans.Block, "the country is not one of those that are served", endOfTime)

// endOfTime is the end of bans and credentials that do not expire.
var endOfTime = time.Date(9999, 1, 1, 0, 0, 0, 0, time.UTC)

// banFor returns the entry by which the configuration refuses the caller's country or network, or nil.
func (r *geoRules) banFor(c *bans.Caller) *bans.Entry {
	if r == nil || !r.refusesAny {
		return nil
	}
	if e := r.deny[c.Country]; e != nil {
		return e
	}
	if e := r.denyASN[c.ASN]; e != nil {
		return e
	}
	if r.allow != nil && r.allow[c.Country] == nil {
		return countryNotServed
	}
	return nil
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
	conf := c.doc.WAF.Geo
	if conf == nil {
		return
	}
	if c.g.deps.GeoIP == nil {
		c.fault("waf.geo", errors.New("GeoIP databases are not available in this process"))
		return
	}
	p := &geoRules{refusesAny: len(conf.Deny)+len(conf.Allow)+len(conf.DenyASN) > 0}
	var err error
	p.countryDB, err = c.g.deps.GeoIP.Open(conf.Database)
	c.fault("waf.geo.database", err)
	p.asnDB = p.countryDB
	if conf.ASN != "" {
		p.asnDB, err = c.g.deps.GeoIP.Open(conf.ASN)
		c.fault("waf.geo.asn", err)
	}
	p.deny = geoBans(bans.Country, conf.Deny)
	p.allow = geoBans(bans.Country, conf.Allow)
	var numbers []string
	for _, n := range conf.DenyASN {
		numbers = append(numbers, strconv.Itoa(n))
	}
	p.denyASN = geoBans(bans.ASN, numbers)
	c.out.geoIP = p
}

func geoBans(kind bans.Kind, values []string) map[string]*bans.Entry {
	if len(values) == 0 {
		return nil
	}
	m := make(map[string]*bans.Entry, len(values))
	for _, v := range values {
		m[v] = bans.FromConfig(bans.Target{Kind: kind, Value: v}, bans.Block, "refused by waf.geo", endOfTime)
	}
	return m
}

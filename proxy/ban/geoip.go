package ban

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"time"

	"sluice/telemetry"
	"sluice/waf/bans"
	"sluice/waf/geo"
)

// geoRules are the GeoIP databases of a configuration, and the countries and networks that it rejects.
type geoRules struct {
	countryDB, asnDB *geo.Database
	rejectsAny       bool
	deny, allow      map[string]*bans.Entry // by country; an empty allow means every country
	denyASN          map[string]*bans.Entry
}

// countryNotServed stands in for a ban when a country is not on the list of allowed ones.
var countryNotServed = bans.FromConfig(bans.Target{}, bans.Block, "the country is not one of those that are served",
	endOfTime)

// endOfTime is the end of bans that do not expire.
var endOfTime = time.Date(9999, 1, 1, 0, 0, 0, 0, time.UTC)

// banFor returns the entry by which the configuration rejects the caller's country or network, or nil.
func (r *geoRules) banFor(c *bans.Caller) *bans.Entry {
	if r == nil || !r.rejectsAny {
		return nil
	}
	e := cmp.Or(r.deny[c.Country], r.denyASN[c.ASN])
	if e == nil && len(r.allow) > 0 && r.allow[c.Country] == nil {
		return countryNotServed
	}
	return e
}

// Locate returns the country and the autonomous system of an address, "" if unknown.
func (r *Rules) Locate(a netip.Addr) (country, asn string) {
	if r.geo == nil {
		return "", ""
	}
	return r.geo.countryDB.Country(a), r.geo.asnDB.ASN(a)
}

// geoRules opens the databases, and compiles the lists of countries and networks. It returns nil without waf.geo.
func (c *compiler) geoRules(files *geo.Files) *geoRules {
	settings := c.doc.WAF.Geo
	if settings == nil {
		return nil
	}
	if files == nil {
		c.fault("waf.geo", errors.New("GeoIP databases are not available in this process"))
		return nil
	}
	p := &geoRules{rejectsAny: len(settings.Deny)+len(settings.Allow)+len(settings.DenyASN) > 0}
	var err error
	p.countryDB, err = files.Open(settings.Database)
	c.fault("waf.geo.database", err)
	p.asnDB = p.countryDB
	if settings.ASN != "" {
		p.asnDB, err = files.Open(settings.ASN)
		c.fault("waf.geo.asn", err)
	}
	p.deny, p.allow = geoBans(bans.Country, settings.Deny), geoBans(bans.Country, settings.Allow)
	p.denyASN = geoBans(bans.ASN, settings.DenyASN)
	if p.countryDB != nil && len(p.deny)+len(p.allow) > 0 {
		c.warn("waf.geo.database", p.countryDB.CheckCountries())
	}
	if p.asnDB != nil && len(p.denyASN) > 0 {
		c.warn("waf.geo.deny_asn", p.asnDB.CheckSystems())
	}
	return p
}

func geoBans[T string | int](kind bans.Kind, values []T) map[string]*bans.Entry {
	m := make(map[string]*bans.Entry, len(values))
	for _, value := range values {
		v := fmt.Sprint(value)
		m[v] = bans.FromConfig(bans.Target{Kind: kind, Value: v}, bans.Block, "rejected by waf.geo", endOfTime)
	}
	return m
}

// GeoIPTrouble returns why settings or bans by country or autonomous system have no effect, or go by old data.
func (v *View) GeoIPTrouble() error {
	countries, systems := v.bans.Names(bans.Country), v.bans.Names(bans.ASN)
	r := v.rules.geo
	if r == nil && (countries || systems) {
		return errors.New("bans of countries or autonomous systems have no effect without waf.geo.database")
	}
	if r == nil {
		return nil
	}
	list := []error{r.countryDB.Trouble(), r.asnDB.Trouble()}
	if countries || len(r.deny)+len(r.allow) > 0 {
		list = append(list, r.countryDB.CheckCountries())
	}
	if systems || len(r.denyASN) > 0 {
		list = append(list, r.asnDB.CheckSystems())
	}
	return telemetry.Troubles(list...)
}

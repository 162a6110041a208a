package detector

import (
	"slices"

	"sluice/waf/bans"
)

// A subject is banned in all its tenants only for tenantsFactor times as many guesses as in one, and only if they were
// in minFailingTenants of them. So a partner goes on working while one or two of its customers are broken.
const (
	tenantsFactor     = 2
	minFailingTenants = 3
)

// countAcrossTenants counts a guess from a banned address for its subject in all tenants. Otherwise one account could
// go on for as long as it founds new ones.
func (d *Detector) countAcrossTenants(s *Settings, o Observation, source faultSource) {
	source.tenant = d.windows.hash(bans.Tenant, o.MemberOf)
	source.spared = false // so wide a ban needs the proof that the route works for others
	o.MemberOf = ""
	d.count(s, BruteForce, bans.Subject, &o, &source)
}

// failingTenants has short hashes of the first tenants in which a subject has failed; 0 is a free place.
type failingTenants [minFailingTenants]uint32

func (f *failingTenants) add(tenant uint64) {
	if short := uint32(tenant); !f.isFull() && !slices.Contains(f[:], short) {
		f[slices.Index(f[:], 0)] = short
	}
}

func (f *failingTenants) isFull() bool { return f[len(f)-1] != 0 }

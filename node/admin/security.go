package admin

import (
	"sluice/tenant/auth"
	"sluice/tenant/store"
)

// Limits of lists and rules. Every change compiles all of them for every route.
const (
	maxAddressLists  = 200
	maxSecurityRules = 500
)

func (s *Server) checkAddressList(_ *call, _ string, l *store.AddressList) []Fault {
	var faults faultList
	s.checkOptionalRoute(&faults, l.Route)
	checkNetworks(&faults, "#/networks", l.Networks)
	return faults
}

func (s *Server) checkRule(_ *call, _ string, r *store.SecurityRule) []Fault {
	var faults faultList
	s.checkOptionalRoute(&faults, r.Route)
	if r.Tenant != "" && !auth.ValidTenant(r.Tenant) {
		faults.member("#/tenant", "No credential can name such a tenant.")
	}
	sets := r.Mode != "" || r.Threshold != 0
	switch {
	case r.Rule != 0 && r.Tag != "":
		faults.member("#/tag", "Give either rule or tag.")
	case r.Excludes() && sets:
		faults.member("#/mode",
			"A rule either excludes (rule or tag, with argument) or sets (mode, threshold). Make two rules.")
	case r.Excludes():
		if err := s.deps.Gateway.CheckExclusion(r.Rule, r.Tag); err != nil {
			pointer := "#/rule"
			if r.Tag != "" {
				pointer = "#/tag"
			}
			faults.member(pointer, asSentence(err))
		}
	case !sets:
		faults.member("#/rule", "Give rule or tag for an exclusion, or mode or threshold for a setting.")
	case r.Argument != "":
		faults.member("#/argument", "Belongs to an exclusion, by rule or tag.")
	}
	return faults
}

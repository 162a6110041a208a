package model

import (
	"maps"
	"slices"
	"strconv"
)

// Do changes the life by a step, and returns what the call must return.
func (l *Life) Do(s Step) Result {
	for _, n := range []int{s.Key, s.ByKey, KeyInTarget(s.Target)} {
		if n != 0 && l.Keys[n] == nil {
			return Result{}
		}
	}
	if s.ByKey != 0 {
		s.Tenant = l.Keys[s.ByKey].Tenant
	}
	if status := l.admit(s); status != 200 && s.Op != Publish {
		return Result{Status: status}
	}
	switch s.Op {
	case MakeKey:
		return l.makeKey(s)
	case RevokeKey, RotateKey, WeakenKey, RestoreKey, ExpireKey:
		return l.changeKey(s)
	case Ban, Unban:
		return l.ban(s)
	case Claim, Publish, DropDomain, GiveDomain:
		return Result{Status: l.changeDomain(s)}
	case Look:
		return Result{Status: 200}
	}
	return Result{Status: l.changeTenant(s)}
}

// admit returns 200 if the caller gets as far as the operation.
func (l *Life) admit(s Step) int {
	switch {
	case s.ByOperator():
		return 200
	case s.ByKey == 0:
		return l.StatusOfPerson(s.Tenant, s.Person)
	case l.State(s.ByKey) == "active" && !l.Keys[s.ByKey].Manages:
		return 403
	}
	return StatusOfState[l.State(s.ByKey)]
}

// holderFor returns whose a key is whose text the caller gets.
func (l *Life) holderFor(s Step) string {
	switch k := l.Keys[s.ByKey]; {
	case k == nil:
		return s.Subject()
	case k.ByOperator:
		return "key:" + strconv.Itoa(s.ByKey)
	default:
		return k.People[len(k.People)-1]
	}
}

func (l *Life) makeKey(s Step) Result {
	k := &LifeKey{Tenant: s.Tenant, Maker: s.ByKey, ByOperator: s.ByOperator(), Manages: s.Manages, Extra: true, Texts: 1}
	caller := "operator"
	if !k.ByOperator {
		k.People = []string{l.holderFor(s)}
		caller = s.Subject()
	}
	if maker := l.Keys[s.ByKey]; maker != nil {
		if maker.Maker != 0 {
			return Result{Status: 403}
		}
		k.Extra = maker.Extra
		caller = strconv.Itoa(s.ByKey)
	}
	if s.Idempotent {
		k.madeBy = caller
		if len(l.KeysWhere(func(_ int, other *LifeKey) bool { return other.madeBy == caller })) > 0 {
			return Result{Status: 409}
		}
	}
	all := l.KeysWhere(func(_ int, other *LifeKey) bool { return other.Tenant == s.Tenant })
	working := slices.DeleteFunc(slices.Clone(all), l.hasEnded)
	switch {
	case k.ByOperator:
	case len(working) >= MaxKeys:
		return Result{Status: 409}
	case len(all)-len(working) > MaxKeys: // the gateway would delete some, and the model does not know their age
		return Result{}
	}
	l.Keys[s.N] = k
	return Result{Status: 201}
}

func (l *Life) changeKey(s Step) Result {
	k := l.Keys[s.Key]
	switch {
	case k.Revoked, !s.ByOperator() && k.Tenant != s.Tenant:
		return Result{Status: 404}
	case s.ByKey != 0 && k.Maker != s.ByKey:
		return Result{Status: 403}
	}
	switch s.Op {
	case RotateKey:
		return l.rotate(s, k)
	case RevokeKey:
		k.Revoked = true
		return Result{Status: 204, Named: l.revokeMadeBy(s.Key)}
	case ExpireKey:
		k.Expired = true
	default:
		k.Extra = s.Op == RestoreKey
	}
	return Result{Status: 200}
}

func (l *Life) revokeMadeBy(maker int) []int {
	made := l.madeBy(maker)
	for _, n := range made {
		l.Keys[n].Revoked = true
	}
	return made
}

func (l *Life) rotate(s Step, k *LifeKey) Result {
	if !s.ByOperator() {
		switch caller := l.Keys[s.ByKey]; {
		case k.ByOperator, caller != nil && k.Extra && !caller.Extra:
			return Result{Status: 403}
		case l.hasEnded(s.Key):
			return Result{Status: 409}
		}
		if holder := l.holderFor(s); holder != k.People[len(k.People)-1] {
			k.People = append(k.People, holder)
			k.TakenOver = true
		}
	}
	k.Texts++
	k.Overlaps = s.Overlap
	if s.RevokeMade {
		return Result{Status: 200, Named: l.revokeMadeBy(s.Key)}
	}
	return Result{Status: 200, Named: l.madeBy(s.Key)}
}

func (l *Life) ban(s Step) Result {
	if s.Op == Ban {
		l.Bans[s.Target] = true
		reached := func(n int, _ *LifeKey) bool {
			return n != KeyInTarget(s.Target) && slices.Contains(l.targetsOf(n), s.Target)
		}
		return Result{Status: 201, Named: l.KeysWhere(reached)}
	}
	if !l.Bans[s.Target] {
		return Result{Status: 404}
	}
	delete(l.Bans, s.Target)
	return Result{Status: 204}
}

func (l *Life) changeTenant(s Step) int {
	t := l.Tenants[s.Tenant]
	switch s.Op {
	case Delete:
		return l.deleteTenant(s.Tenant)
	case Resume:
		if !t.HasSettings {
			return 404
		}
		if !t.Suspended {
			return 409
		}
		t.Suspended = false
	case Suspend:
		t.Suspended = true
	case Bill:
		t.Billed = true
	case Raise:
		t.Raised = true
	case Apply:
		if s.Null {
			*t = LifeTenant{Deletions: t.Deletions}
		}
	}
	isNew := !t.HasSettings && s.Op != Apply
	t.HasSettings = true
	if isNew {
		return 201
	}
	return 200
}

func (l *Life) deleteTenant(tenant string) int {
	t := l.Tenants[tenant]
	keys := l.KeysWhere(func(_ int, k *LifeKey) bool { return k.Tenant == tenant })
	if !t.HasSettings && len(keys)+len(l.DomainsOf(tenant)) == 0 {
		return 404
	}
	for _, n := range keys {
		l.Keys[n].Revoked = true
	}
	maps.DeleteFunc(l.Domains, func(_, owner string) bool { return owner == tenant })
	maps.DeleteFunc(l.Claims, func(c TenantsClaim, _ bool) bool { return c.Tenant == tenant })
	*t = LifeTenant{HasSettings: t.Suspended, Suspended: t.Suspended, Deletions: t.Deletions + 1}
	return 204
}

// DomainsOf returns the domains and claims of a tenant, and whether each is only claimed.
func (l *Life) DomainsOf(tenant string) map[string]bool {
	claimed := map[string]bool{}
	for c := range l.Claims {
		if c.Tenant == tenant {
			claimed[c.Domain] = true
		}
	}
	for domain, owner := range l.Domains {
		if owner == tenant {
			claimed[domain] = false
		}
	}
	return claimed
}

func (l *Life) changeDomain(s Step) int {
	own := TenantsClaim{s.Tenant, s.Domain}
	_, hasClaim := l.Claims[own]
	owner := l.Domains[s.Domain]
	switch {
	case s.Op == Publish:
		if !hasClaim || len(l.Proven(s.Domain)) > 0 { // of two proofs either may be found first
			return 0
		}
		l.Claims[own] = true
		return 200
	case s.Op == DropDomain && owner == s.Tenant:
		delete(l.Domains, s.Domain)
		return 204
	case s.Op == DropDomain && hasClaim:
		delete(l.Claims, own)
		return 204
	case s.Op == DropDomain:
		return 404
	case owner == s.Tenant, owner == "" && hasClaim && s.Op == Claim:
		return 200
	case owner != "":
		return 409
	case s.Op == GiveDomain:
		l.Domains[s.Domain] = s.Tenant
		delete(l.Claims, own)
		return 201
	case len(l.DomainsOf(s.Tenant)) >= MaxDomains:
		return 409
	}
	l.Claims[own] = false
	return 201
}

// Proven returns the claims to a domain whose proofs are in DNS.
func (l *Life) Proven(domain string) (claims []TenantsClaim) {
	for c, proven := range l.Claims {
		if proven && c.Domain == domain {
			claims = append(claims, c)
		}
	}
	return claims
}

// FindProof gives a free domain to the tenant that has proven it, and reports whether there is one.
func (l *Life) FindProof(domain string) bool {
	proven := l.Proven(domain)
	if len(proven) == 0 || l.Domains[domain] != "" {
		return false
	}
	l.Domains[domain] = proven[0].Tenant
	delete(l.Claims, proven[0])
	return true
}

package access

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"

	"sluice/test/generated/access/model"
)

// The cast of each life. On the platform, their names have the number of the life.
var (
	lifeTenants = []string{"acme", "globex"}
	lifePeople  = []string{"ada", "bob"}
	lifeDomains = []string{"api", "app", "www"}
)

const lifeSteps = 40

// lifeOps has each operation as often as it is to come up.
var lifeOps = slices.Concat(
	slices.Repeat([]string{model.MakeKey}, 16), slices.Repeat([]string{model.RotateKey, model.Claim}, 6),
	slices.Repeat([]string{model.RevokeKey, model.Publish, model.Unban, model.Resume}, 4),
	slices.Repeat([]string{model.Ban, model.Look}, 3),
	slices.Repeat([]string{model.Suspend, model.Delete, model.Apply, model.WeakenKey, model.DropDomain}, 2),
	[]string{model.RestoreKey, model.ExpireKey, model.Bill, model.Raise, model.GiveDomain},
)

// generateLife returns the steps of a life. It follows them in the model, so that most of them succeed.
func generateLife(seed uint64) (steps []model.Step) {
	d := dice{rand.New(rand.NewPCG(seed, 2))}
	life := model.NewLife(lifeTenants...)
	for len(steps) < lifeSteps {
		s := d.step(life, len(steps)+1)
		if s.Op == model.Suspend && d.chance(50) { // or most steps would meet a suspension
			continue
		}
		status := life.Do(s).Status // a step that fails changes nothing
		if status != 0 && (status < 300 || d.chance(25)) {
			steps = append(steps, s)
		}
		for _, domain := range lifeDomains {
			life.FindProof(domain)
		}
	}
	return steps
}

func (d dice) step(life *model.Life, n int) model.Step {
	s := model.Step{N: n, Op: pick(d, lifeOps...), Tenant: pick(d, "acme", "acme", "globex"), Node: pick(d, 0, 1)}
	keys := append(slices.Sorted(maps.Keys(life.Keys)), n) // the last one does not exist
	makers := life.KeysWhere(func(n int, k *model.LifeKey) bool {
		return k.Manages && k.Maker == 0 && life.State(n) == "active"
	})
	if len(makers) > 0 && d.chance(55) {
		keys = makers
	}
	switch s.Op {
	case model.MakeKey:
		s.Manages = d.chance(75)
		s.Idempotent = d.chance(40)
		d.caller(&s, keys)
	case model.RevokeKey, model.RotateKey:
		s.Key = pick(d, keys...)
		d.caller(&s, keys)
		if k := life.Keys[s.Key]; s.ByKey != 0 && k != nil && k.Maker != 0 && d.chance(70) {
			s.ByKey = k.Maker
		}
		s.Overlap = s.Op == model.RotateKey && d.chance(40)
		s.RevokeMade = s.Op == model.RotateKey && d.chance(30)
	case model.WeakenKey, model.RestoreKey, model.ExpireKey:
		s.Key = pick(d, keys...)
	case model.Ban, model.Unban:
		key, person := strconv.Itoa(pick(d, keys...)), s.Tenant+"-"+pick(d, lifePeople...)
		s.Target = pick(d, "key="+key, "key="+key, "subject=key:"+key, "subject="+person, "subject="+person,
			"tenant="+s.Tenant)
		if s.Op == model.Unban && len(life.Bans) > 0 {
			s.Target = pick(d, slices.Sorted(maps.Keys(life.Bans))...)
		}
	case model.Claim, model.Publish, model.DropDomain, model.GiveDomain, model.Look:
		s.Tenant = pick(d, lifeTenants...)
		s.Domain = pick(d, "api", "api", "api", "app", "www")
		if s.Op != model.GiveDomain {
			s.Person = pick(d, lifePeople...)
		}
	case model.Apply:
		s.Null = d.chance(25)
	}
	return s
}

// caller lets a person or a key make the call, or leaves it to an operator.
func (d dice) caller(s *model.Step, keys []int) {
	byKey := 25
	if s.Op == model.MakeKey {
		byKey = 60
	}
	switch {
	case d.chance(byKey):
		s.ByKey = pick(d, keys...)
	case d.chance(70):
		s.Person = pick(d, lifePeople...)
	}
}

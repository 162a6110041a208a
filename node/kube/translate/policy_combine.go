package translate

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"go4.org/netipx"

	"sluice/conf"
)

// combiners have the keys that keep callers out. An override does not replace another value of such a key, because that
// could open what the owner of a route has closed. Each function gets two valid values in JSON, and returns the one
// that admits only the callers whom both admit.
var combiners = map[string]func(t *translation, a, b []byte) ([]byte, error){
	"auth":       stricterOf(authNone, `"optional"`, authRequired),
	"https_only": stricterOf("false", "true"),
	"require":    allPermissions,
	"tenants":    commonNames,
	"tiers":      commonNames,
	"allow":      bothRules,
	"authorizer": oneAuthorizer,
	"ip":         bothAddressLists,
}

// combine combines two values of a key that has a combiner. The first may be absent.
func (t *translation) combine(key string, a, b []byte) ([]byte, error) {
	if a == nil || string(a) == string(b) {
		return b, nil
	}
	return t.combined.get([3]string{key, string(a), string(b)}, func() ([]byte, error) {
		return combiners[key](t, a, b)
	})
}

// narrowed returns the route of base, for only the callers whom other admits, too.
func (t *translation) narrowed(base, other settings) (checked, error) {
	both := settings{}
	maps.Copy(both, base)
	for _, key := range conf.PolicyKeys {
		if combiners[key] == nil || other[key] == nil {
			continue
		}
		value, err := t.combine(key, base[key], other[key])
		if err != nil {
			return checked{}, fmt.Errorf("%s: %w", key, err)
		}
		both[key] = value
	}
	return t.check(both)
}

// stricterOf returns the combiner for values that begin with the least strict one.
func stricterOf(values ...string) func(*translation, []byte, []byte) ([]byte, error) {
	return func(_ *translation, a, b []byte) ([]byte, error) {
		i, j := slices.Index(values, string(a)), slices.Index(values, string(b))
		if i < 0 || j < 0 {
			return nil, errors.New("the values cannot be compared")
		}
		return []byte(values[max(i, j)]), nil
	}
}

func decodeBoth[T any](a, b []byte) (x, y T, _ error) {
	err := errors.Join(json.Unmarshal(a, &x), json.Unmarshal(b, &y))
	return x, y, err
}

func allPermissions(_ *translation, a, b []byte) ([]byte, error) {
	x, y, err := decodeBoth[[]string](a, b)
	if err != nil {
		return nil, err
	}
	all := append(x, y...)
	slices.Sort(all)
	return json.Marshal(slices.Compact(all))
}

func commonNames(_ *translation, a, b []byte) ([]byte, error) {
	x, y, err := decodeBoth[[]string](a, b)
	switch {
	case err != nil:
		return nil, err
	case len(x) == 0: // everybody
		return b, nil
	case len(y) == 0:
		return a, nil
	}
	slices.Sort(y)
	common := slices.DeleteFunc(x, func(name string) bool {
		_, found := slices.BinarySearch(y, name)
		return !found
	})
	if len(common) == 0 {
		return nil, errors.New("no name is in both lists")
	}
	return json.Marshal(common)
}

// bothRules joins two rules. Each has compiled alone, so neither can close the parenthesis around it.
func bothRules(_ *translation, a, b []byte) ([]byte, error) {
	x, y, err := decodeBoth[string](a, b)
	switch {
	case err != nil:
		return nil, err
	case x == "":
		return b, nil
	case y == "":
		return a, nil
	}
	return json.Marshal("(" + x + "\n) && (" + y + "\n)") // a rule may end with a comment
}

func oneAuthorizer(_ *translation, a, b []byte) ([]byte, error) {
	if string(a) == `""` {
		return b, nil
	}
	if string(b) == `""` {
		return a, nil
	}
	return nil, errors.New("a rule can have only one authorizer")
}

// bothAddressLists returns a deny list with every address that one of the values refuses.
func bothAddressLists(t *translation, a, b []byte) ([]byte, error) {
	var refused netipx.IPSetBuilder
	for _, value := range [][]byte{a, b} {
		lists, err := t.check(settings{"ip": value})
		if err != nil {
			return nil, err
		}
		var own netipx.IPSetBuilder
		for _, p := range conf.NetPrefixes(lists.route.IP.Deny) {
			own.AddPrefix(p)
		}
		for _, p := range conf.NetPrefixes(lists.route.IP.Allow) {
			own.RemovePrefix(p)
		}
		set, err := own.IPSet()
		if err != nil {
			return nil, err
		}
		refused.AddSet(set)
	}
	set, err := refused.IPSet()
	if err != nil {
		return nil, err
	}
	deny := set.Prefixes()
	refused.Complement()
	admitted, _ := refused.IPSet() // its networks were valid a moment ago
	if allow := admitted.Prefixes(); len(allow) > 0 && len(allow) < len(deny) {
		return json.Marshal(map[string][]netip.Prefix{"allow": allow})
	}
	return json.Marshal(map[string][]netip.Prefix{"deny": append([]netip.Prefix{}, deny...)})
}

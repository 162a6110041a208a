package conf

import (
	"slices"
	"testing"
)

func TestSharingAddressesThroughRedisAloneGetsAdvice(t *testing.T) {
	const head = "routes: [{path: /, respond: ok}]\nlimits: {share_addresses: true, key: 0123456789abcdef}\n"
	for more, want := range map[string]bool{"": false, `redis: {addresses: ["127.0.0.1:6379"]}`: true} {
		_, problems := Parse("f", []byte(head+more), nil)
		got := slices.ContainsFunc(problems, func(p Problem) bool {
			return p.Advisory && p.Path == "limits.share_addresses"
		})
		if got != want || problems.Err() != nil {
			t.Errorf("%q: got %v, want advice: %t", more, problems, want)
		}
	}
}

func TestAddressesAreSharedByDefaultWithoutAdvice(t *testing.T) {
	const text = `
routes: [{path: /, respond: ok}]
limits: {key: 0123456789abcdef}
redis: {addresses: ["127.0.0.1:6379"]}`
	d, problems := Parse("f", []byte(text), nil)
	if len(problems) > 0 || !d.Limits.ShareAddresses {
		t.Errorf("got %v, want shared addresses and no problem", problems)
	}
}

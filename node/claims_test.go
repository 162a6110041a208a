package node

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"sluice/internal/testkit/long"
	"sluice/internal/testkit/race"
	"sluice/tenant/auth"
	"sluice/tenant/store"
)

func TestTheClaimsOfTenantsThatLeftMakeRoom(t *testing.T) {
	long.Test(t)
	race.Skip(t)
	synctest.Test(t, func(t *testing.T) {
		daysAgo := func(days int) auth.Claimed {
			age := auth.Age{VerifiedNS: time.Now().AddDate(0, 0, -days).UnixNano()}
			return auth.Claimed{Tier: auth.Claim{Value: "standard", Age: age}}
		}
		const withKey, left, recent = 0, 1, 2
		n := &grownNode{t: t, dir: t.TempDir()}
		n.addKeys(1, 1)
		n.add(store.KindClaims, 3, func(i int) (string, any) { return tenantID(i), daysAgo([]int{200, 200, 100}[i]) })
		n.start(n.configure(1))
		claims := n.gateway.TenantClaims()
		wantKept := func(when string, tenant int, want bool) {
			t.Helper()
			_, err := n.policies.Store.Get(t.Context(), store.KindClaims, tenantID(tenant))
			stored, inMemory := !errors.Is(err, store.ErrAbsent), claims.Of(tenantID(tenant)) != auth.Claimed{}
			if stored != want || inMemory != want {
				t.Errorf("%s, tenant %d is stored: %v, and in memory: %v; want %v", when, tenant, stored, inMemory, want)
			}
		}
		pass(time.Hour + time.Minute)
		wantKept("with room", left, true)

		crowd := map[string]auth.Claimed{}
		for i := range auth.MaxClaimedTenants * 9 / 10 {
			crowd[fmt.Sprint(i)] = daysAgo(1)
		}
		claims.Load(crowd, false)
		pass(time.Hour)
		wantKept("in a crowd", left, false)
		wantKept("in a crowd", withKey, true)
		wantKept("in a crowd", recent, true)
	})
}

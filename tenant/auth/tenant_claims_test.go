package auth

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"sluice/internal/testkit/race"
)

func tokenOf(tier string, issuedSec int64) *Identity {
	return &Identity{Tenant: "acme", Tier: tier, Issuer: "https://id.example/", Age: Age{IssuedSec: issuedSec}}
}

func TestTheNewestTokenNamesTheTierOfAllCredentials(t *testing.T) {
	var claims TenantClaims
	key := &Identity{Tenant: "acme"}
	for i, step := range []struct {
		id   *Identity
		want string
	}{
		{key, ""},
		{tokenOf("standard", 100), "standard"},
		{key, "standard"},
		{tokenOf("enterprise", 200), "enterprise"},
		{tokenOf("standard", 100), "enterprise"}, // a token from before the upgrade
		{tokenOf("", 300), "enterprise"},         // a machine token
		{tokenOf("enterprise", 500), "enterprise"},
		{tokenOf("standard", 400), "enterprise"},
		{&Identity{Tenant: "acme", Tier: "trial", Age: Age{IssuedSec: 900}}, "trial"}, // the route tester's
		{key, "enterprise"},
		{&Identity{Tenant: "globex"}, ""},
	} {
		if got := claims.TierOf(step.id); got != step.want {
			t.Errorf("step %d: got the tier %q, want %q", i, got, step.want)
		}
	}
}

func TestOnlyAChangedValueIsSaved(t *testing.T) {
	var claims TenantClaims
	claims.TierOf(tokenOf("premium", 100))
	claims.Load(claims.Unsaved(10), false)
	claims.TierOf(tokenOf("premium", 200))
	if unsaved := claims.Unsaved(10); len(unsaved) > 0 {
		t.Errorf("a token that repeats the tier leaves %v to save", unsaved)
	}
	claims.Load(nil, true)
	if got := claims.Unsaved(10)["acme"].Tier.Value; got != "premium" {
		t.Errorf("after the restore of an empty database, %q is to be saved, want premium", got)
	}
	claims.Load(claims.Unsaved(10), false)
	claims.Load(map[string]Claimed{"acme": {}}, false)
	if got := claims.Of("acme"); got != (Claimed{}) || len(claims.Unsaved(10)) > 0 {
		t.Errorf("a deleted tenant still has %v", got)
	}
}

// Nodes see tokens in any order, and write to the database without reading it first.
func TestNodesAgreeOnTheNewestTier(t *testing.T) {
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 1))
		var nodes [3]TenantClaims
		database := map[string]Claimed{}
		want, newest := "", 0
		for _, issued := range random.Perm(12) {
			node, tier := &nodes[random.IntN(len(nodes))], fmt.Sprint("tier", random.IntN(3))
			node.TierOf(tokenOf(tier, int64(issued)))
			if issued >= newest {
				want, newest = tier, issued
			}
			maps.Copy(database, nodes[random.IntN(len(nodes))].Unsaved(1))
			nodes[random.IntN(len(nodes))].Load(database, false)
		}
		for range 4 * len(nodes) {
			for i := range nodes {
				nodes[i].Load(database, false)
				maps.Copy(database, nodes[i].Unsaved(1))
			}
		}
		var restarted TenantClaims
		restarted.Load(database, true)
		for i, node := range []*TenantClaims{&nodes[0], &nodes[1], &nodes[2], &restarted} {
			if got := node.Of("acme").Tier.Value; got != want || len(node.Unsaved(1)) > 0 {
				t.Fatalf("seed %d: node %d has %q and %v to save, want %q", seed, i, got, node.Unsaved(1), want)
			}
		}
	}
}

func TestTokensAtOnceLeaveTheNewestTier(t *testing.T) {
	var claims TenantClaims
	var requests sync.WaitGroup
	for issued := range int64(50) {
		requests.Go(func() { claims.TierOf(tokenOf(fmt.Sprint("tier", issued), issued)) })
	}
	requests.Wait()
	if got := claims.Unsaved(1)["acme"].Tier.Value; got != "tier49" {
		t.Errorf("got %s, want tier49", got)
	}
}

func TestAKnownTokensTierAllocatesNothing(t *testing.T) {
	race.Skip(t)
	var claims TenantClaims
	id := tokenOf("premium", 100)
	claims.TierOf(id)
	if n := testing.AllocsPerRun(100, func() { claims.TierOf(id) }); n > 0 {
		t.Errorf("%v allocations", n)
	}
}

func TestATokenFromTheFutureIsOfNow(t *testing.T) {
	now := time.Unix(1000, 0)
	for iat, want := range map[any]int64{900.0: 900, 5000.0: 1000, nil: 1000} {
		if got := ageOf(map[string]any{"iat": iat}, now).IssuedSec; got != want {
			t.Errorf("iat %v: got %d, want %d", iat, got, want)
		}
	}
}

func TestTheNameOfAnOrganizationIsOnlyForThatTenant(t *testing.T) {
	for _, c := range []struct{ tenant, name, want string }{
		{"org_1", "globex", "globex"}, {"auth0|7", "globex", ""}, {"org_1", "glo\nbex", ""},
	} {
		if got := tenantNameClaim(map[string]any{"org_id": "org_1", "org_name": c.name}, c.tenant); got != c.want {
			t.Errorf("%s, %q: got %q, want %q", c.tenant, c.name, got, c.want)
		}
	}
}

func TestOnlyMachineTokensHaveAClient(t *testing.T) {
	for name, c := range map[string]struct {
		claims map[string]any
		want   string
	}{
		"Auth0":                  {map[string]any{"sub": "Qm3v@clients", "azp": "Qm3v"}, "Qm3v"},
		"RFC 9068 and Cognito":   {map[string]any{"sub": "Qm3v", "client_id": "Qm3v"}, "Qm3v"},
		"Okta":                   {map[string]any{"sub": "0oa1", "cid": "0oa1"}, "0oa1"},
		"a user":                 {map[string]any{"sub": "auth0|7", "azp": "Qm3v"}, ""},
		"a user with such a sub": {map[string]any{"sub": "Qm3v@clients", "azp": "shop"}, ""},
	} {
		if got := machineClient(c.claims, c.claims["sub"].(string)); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func BenchmarkTierOf(b *testing.B) {
	var claims TenantClaims
	id := tokenOf("premium", 100)
	for b.Loop() {
		claims.TierOf(id)
	}
}

func TestTheDatabaseLearnsThatATenantStillSendsTokens(t *testing.T) {
	var claims TenantClaims
	saves, began := 0, time.Unix(1_800_000_000, 0)
	for day := range 300 {
		at := began.AddDate(0, 0, day)
		token := tokenOf("premium", at.Unix())
		token.Age.VerifiedNS = at.UnixNano()
		claims.TierOf(token)
		saves += len(claims.Unsaved(10))
		claims.Load(claims.Unsaved(10), false)
	}
	if saves < 10 || saves > 11 {
		t.Errorf("a token on each of 300 days was saved %d times, want once in 30 days", saves)
	}
}

func TestClaimsWithoutRoomAreReportedUntilThereIsSome(t *testing.T) {
	var claims TenantClaims
	saved := make(map[string]Claimed, MaxClaimedTenants)
	for i := range MaxClaimedTenants {
		saved[fmt.Sprint(i)] = Claimed{Tier: Claim{Value: "premium"}}
	}
	claims.Load(saved, true)
	if err := claims.Trouble(); err != nil {
		t.Errorf("before any tenant was left out: %v", err)
	}
	claims.TierOf(tokenOf("premium", 100))
	if claims.Trouble() == nil {
		t.Error("a tenant was left out, and nothing is reported")
	}
	claims.Load(map[string]Claimed{"0": {}}, false)
	if err := claims.Trouble(); err != nil {
		t.Errorf("with room again: %v", err)
	}
	claims.TierOf(tokenOf("premium", 100))
	if got := claims.Of("acme").Tier.Value; got != "premium" {
		t.Errorf("with room again, the tier is %q, want premium", got)
	}
}

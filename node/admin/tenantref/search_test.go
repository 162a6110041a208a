package tenantref

import (
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"sluice/internal/testkit/race"
	"sluice/tenant/auth"
)

// The results among the tenants that a search selects must be those among all tenants.
func TestASearchLeavesOutNoTenantThatMatters(t *testing.T) {
	race.Skip(t)
	rng := rand.New(rand.NewPCG(1, 2))
	letters := []rune("aaabcsSkK012_- éſ\u212a")
	mistype := func(word string, errors int) string {
		runes := []rune(word)
		for range errors {
			at := rng.IntN(len(runes) + 1)
			switch rng.IntN(3) {
			case 0:
				runes = slices.Insert(runes, at, letters[rng.IntN(len(letters))])
			case 1:
				runes = slices.Delete(runes, at, min(at+1, len(runes)))
			default:
				slices.Reverse(runes[at:min(at+2, len(runes))])
			}
		}
		return string(runes)
	}
	warnings := 0
	for round := range 1500 {
		stem := []string{"acme", "Customer-17", "ask a kiosk", strings.Repeat("abc0", 17)}[round%4]
		var all []KnownTenant
		for i := range 6 {
			id := mistype(stem, rng.IntN(6)) + strings.Repeat("x", i)
			all = append(all, KnownTenant{ID: id, Name: mistype(stem, rng.IntN(7)), TokenName: mistype("", rng.IntN(3))})
		}
		text := strings.Map(func(r rune) rune { return min(r, 'z') }, mistype(stem, rng.IntN(4)))
		if !auth.ValidTenant(text) {
			continue
		}
		directory := listed{all: all}
		want := Lookalike(all, text)
		if got := Lookalike(directory.Known(lookalikesOf(text)), text); got != want {
			t.Fatalf("%q among %q: the warning is %q, want %q", text, all, got, want)
		}
		if want != "" {
			warnings++
		}
		named := tenantsNamed(directory.Known(Search{Text: text}), text)
		if want := tenantsNamed(all, text); !slices.Equal(named, want) {
			t.Fatalf("%q among %q: it is the name of %q, want %q", text, all, named, want)
		}
		r := Resolver{Directory: directory}
		if got, want := r.nearest(text), nearestTenants(all, text); !reflect.DeepEqual(got, want) {
			t.Fatalf("%q among %q: the nearest are %v, want %v", text, all, got, want)
		}
	}
	if warnings < 100 {
		t.Errorf("only %d texts had a warning", warnings)
	}
}

// listed is a directory that returns only what a search selects.
type listed struct {
	Directory
	all []KnownTenant
}

func (l listed) Known(s Search) []KnownTenant {
	matches := s.Matcher()
	return slices.DeleteFunc(slices.Clone(l.all), func(t KnownTenant) bool {
		return !matches(WordOf(t.ID), WordOf(t.Name)) && !matches(WordOf(t.ID), WordOf(t.TokenName))
	})
}

package store

import (
	"maps"
	"testing"
)

func TestASearchTakesFromTheDatabaseWhatMemoryLacks(t *testing.T) {
	onEachDatabase(t, func(t *testing.T, another func() *Store) {
		s := another()
		var applied []Object
		for _, id := range []string{"kept", "renamed", "not-in-memory"} {
			applied = append(applied, put(t, s, id, `{"name":"acme"}`))
		}
		s.updateLastKnown(applied, true)
		put(t, s, "renamed", `{"name":"globex"}`)
		put(t, s, "new", `{"name":"acme"}`)
		put(t, s, "other", `{"name":"initech"}`)
		q := Query{Kind: KindTenant, Words: []string{"acme"}}
		found, err := s.Search(t.Context(), q, func() []string { return []string{"kept", "renamed", "absent"} })
		got := map[string]string{}
		for id, o := range found {
			got[id] = decoded[Tenant](o.Body).Name
		}
		if want := map[string]string{"kept": "acme", "renamed": "globex", "new": "acme"}; err != nil || !maps.Equal(got, want) {
			t.Errorf("got %v, %v; want %v", got, err, want)
		}
	})
}

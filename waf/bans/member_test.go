package bans

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"
)

func TestThousandsOfMembersAreFoundAndAreNoPatterns(t *testing.T) {
	const count = 5000
	b, _ := newRegistry(t)
	member := func(i int) Identity {
		return Identity{Tenant: fmt.Sprint("org_", i/3), Subject: fmt.Sprint("u", i%700)}
	}
	for i := range count {
		add(t, b, Detected, Member(member(i).Tenant, member(i).Subject).String(), time.Hour)
	}
	add(t, b, Detected, "tenant=a and subject=b and route=c", time.Hour)
	view, now := NewView(b, nil), time.Now()
	for i := range count {
		id := member(i)
		elsewhere := Identity{Tenant: member(i + 3).Tenant, Subject: id.Subject}
		if view.AfterAuth(&id, now) == nil || view.AfterAuth(&elsewhere, now) != nil {
			t.Fatalf("%s is not banned in %s alone", id.Subject, id.Tenant)
		}
	}
	if compared := len(view.lists[Detected].comparisons); compared != 1 || len(b.Entries(Detected)) != count+1 {
		t.Errorf("%d entries, of which %d are compared", len(b.Entries(Detected)), compared)
	}
	first := member(0)
	if n := testing.AllocsPerRun(10, func() { view.AfterAuth(&first, now) }); n > 0 {
		t.Errorf("a lookup allocates %v times", n)
	}

	for _, target := range b.Meant(Detected, Target{Subject, first.Subject}) {
		if _, err := b.Remove(Detected, target); err != nil {
			t.Fatal(err)
		}
	}
	if left := len(b.Entries(Detected)); left != count+1-8 || view.AfterAuth(&first, now) == nil {
		t.Errorf("%d entries are left after a subject of 8 tenants was removed, or an earlier view has changed", left)
	}
}

// Whoever can choose a subject must not escape a ban by it, or turn the ban against others.
func TestEverySubjectCanBeBannedAsAMember(t *testing.T) {
	words := []string{"x", " and ", "and", " ", "subject=", "route=", "tenant=", "10.0.0.1", strings.Repeat("y", 55)}
	random := rand.New(rand.NewPCG(1, 2))
	for range 3000 {
		subject := "s"
		for range random.IntN(5) {
			subject += words[random.IntN(len(words))]
		}
		id := Identity{Tenant: "acme", Subject: strings.TrimSpace(subject)}
		b, _ := newRegistry(t)
		now := time.Now()
		_, err := b.Add(Entry{Target: Member(id.Tenant, id.Subject), List: Detected, Reason: "r", Until: now.Add(time.Hour)})
		view := NewView(b, nil)
		if err != nil || view.AfterAuth(&id, now) == nil {
			t.Fatalf("%q is not banned: %v", id.Subject, err)
		}
		if id.Subject != "s" && view.AfterAuth(&Identity{Tenant: "acme", Subject: "s"}, now) != nil {
			t.Fatalf("the ban of %q hits another subject", id.Subject)
		}
	}
}

func TestAKeyMeansItsSubjectOnlyAmongAutomaticBans(t *testing.T) {
	b, _ := newRegistry(t)
	for list, want := range map[List]string{Detected: "[key=k subject=key:k]", Banned: "[key=k]"} {
		add(t, b, list, "subject=key:k", time.Hour)
		if got := fmt.Sprint(b.Meant(list, Target{Key, "k"})); got != want {
			t.Errorf("by the %s: %s, want %s", list.Source(), got, want)
		}
	}
}

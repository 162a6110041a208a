package bans

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/internal/must"
)

// registryAt returns a registry whose clock shows *now.
func registryAt(t *testing.T, now *time.Time) (*Registry, *fakeStore) {
	r, store := newRegistry(t)
	r.now = func() time.Time { return *now }
	return r, store
}

// banFor returns an operator's ban that lasts from noon on.
func banFor(target string, lasts time.Duration) Entry {
	return Entry{Target: must.Get(ParseTarget(target)), Reason: "test", Until: noon.Add(lasts)}
}

// docs/guides/bans.md: the security log has "the first request that a ban rejects in each second", and HITS counts all.
func TestOnlyTheFirstHitOfEachSecondIsLogged(t *testing.T) {
	r, _ := registryAt(t, &noon)
	stored := r.Find(Banned, must.Get(r.Add(banFor("tenant=acme", time.Hour))).Target)
	for _, e := range []*Entry{stored, fileWith(Block, "tenant=acme").Entries()[0]} {
		var logged []time.Duration
		for _, ms := range []time.Duration{0, 0, 1, 999, 1000, 1500, 60_400, 60_999} {
			if e.Hit(noon.Add(ms * time.Millisecond)) {
				logged = append(logged, ms)
			}
		}
		if want := []time.Duration{0, 1000, 60_400}; !slices.Equal(logged, want) || e.Count() != 8 {
			t.Errorf("%s: logged at %d ms of %d hits, want %d of 8", e.List.Source(), logged, e.Count(), want)
		}
	}
}

func TestHitsOutlastARenewalButNotTheBan(t *testing.T) {
	r, _ := registryAt(t, &noon)
	ban := must.Get(r.Add(banFor("tenant=acme", time.Hour)))
	must.Get(r.Add(banFor("tenant=idle", time.Hour)))
	for _, step := range []struct {
		name   string
		change func()
		want   uint64
	}{
		{"new", func() {}, 1},
		{"renewed", func() { must.Get(r.Add(banFor("tenant=acme", 2*time.Hour))) }, 2},
		{"deleted and made again", func() { must.Get(r.Remove(Banned, ban.Target)); must.Get(r.Add(ban)) }, 1},
	} {
		step.change()
		r.Find(Banned, ban.Target).Hit(noon)
		if got := r.Hits(t.Context()); !maps.Equal(got, map[string]uint64{"tenant=acme": step.want}) {
			t.Errorf("%s: %v, want %d of acme alone", step.name, got, step.want)
		}
	}
}

func TestTheListHasTheBansInForceByKindAndValue(t *testing.T) {
	now := noon
	r, _ := registryAt(t, &now)
	sorted := []string{
		"192.0.2.0/24", "203.0.113.7", "country=KP", "tenant=acme", "tenant=globex", "path=/a and agent=curl",
	}
	for i, target := range slices.Backward(sorted) {
		must.Get(r.Add(banFor(target, time.Duration(i+1)*time.Minute)))
	}
	for ended, next := range sorted {
		now = noon.Add(time.Duration(ended) * time.Minute)
		var got []string
		for _, e := range r.Entries(Banned) {
			got = append(got, e.Target.String())
		}
		if !slices.Equal(got, sorted[ended:]) {
			t.Errorf("after %d minutes: %q, want %q", ended, got, sorted[ended:])
		}
		target := must.Get(ParseTarget(next))
		if e := r.Find(Banned, target); e == nil || e.Remaining(now) != time.Minute {
			t.Errorf("%s is %+v, want a minute left", next, e)
		}
		now = now.Add(time.Minute)
		if r.Find(Banned, target) != nil {
			t.Errorf("%s is found at its end", next)
		}
	}
}

func TestDeletingABanLeavesTheOthers(t *testing.T) {
	request := Identity{Caller: Caller{Path: "/a", Agent: "curl"}}
	for deleted, want := range map[string]string{"path=/a": "never", "path=/b": "before", "agent=wget": "before"} {
		r, _ := registryAt(t, &noon)
		for _, target := range []string{"path=/a", "path=/b", "agent=wget"} {
			must.Get(r.Add(banFor(target, time.Hour)))
		}
		must.Get(r.Remove(Banned, must.Get(ParseTarget(deleted))))
		if got := stageOf(NewView(r, nil), request, noon); got != want {
			t.Errorf("without %s, a ban applies %s, want %s", deleted, got, want)
		}
	}
}

func TestTheBoundsOfABan(t *testing.T) {
	const year = 366 * 24 * time.Hour
	r, _ := registryAt(t, &noon)
	for _, c := range []struct {
		change func(*Entry)
		want   string // in the error; "": none
	}{
		{func(e *Entry) { e.Until = noon.Add(year) }, ""},
		{func(e *Entry) { e.Until = noon.Add(year + time.Second) }, "more than 366 days"},
		{func(e *Entry) { e.Until = noon }, "in the past"},
		{func(e *Entry) { e.Until = time.Time{} }, "an end is needed"},
		{func(e *Entry) { e.Reason = strings.Repeat("x", 300) }, ""},
		{func(e *Entry) { e.Reason = "\xff" }, "UTF-8"},
		{func(e *Entry) { e.Action = Tarpit + 1 }, "no such action"},
		{func(e *Entry) { e.Kind = All + 1 }, "no such kind"},
		{func(e *Entry) { e.Value = "\xff" }, "UTF-8"},
		{func(e *Entry) { e.Target = Target{All, "path=/a"} }, "several conditions"},
		{func(e *Entry) { e.Target = Target{ASN, "4294967295"} }, ""},
		{func(e *Entry) { e.Target = Target{ASN, "4294967296"} }, "autonomous system"},
		{func(e *Entry) { e.Target = Target{Address, "203.0.113"} }, "write it as 203.0.113.7"},
	} {
		e := banFor("tenant=acme", time.Hour)
		c.change(&e)
		_, err := r.Check(e)
		if (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%+v: %v, want %q", e, err, c.want)
		}
	}
}

func TestABanIsStoredInItsNormalForm(t *testing.T) {
	now := noon.Add(700 * time.Millisecond)
	r, _ := registryAt(t, &now)
	must.Get(r.Add(Entry{Target: Target{Country, " kp "}, Reason: " sanctions ", Until: noon.Add(time.Hour + 1)}))
	e := r.Find(Banned, Target{Country, "KP"})
	if e == nil || e.Reason != "sanctions" || !e.Since.Equal(noon) || !e.Until.Equal(noon.Add(time.Hour)) {
		t.Errorf("got %+v, want a ban for sanctions from noon to one", e)
	}
}

// The example of docs/guides/bans.md ends after 2262, which Unix nanoseconds cannot express.
func TestABanInTheFileMayEndInCenturies(t *testing.T) {
	for _, year := range []int{2261, 2262, 2999} {
		e := FromConfig(Target{Country, "KP"}, Block, "sanctions", time.Date(year, 12, 1, 0, 0, 0, 0, time.UTC))
		if v := NewView(nil, NewSet([]*Entry{e})); v.BeforeAuth(&Caller{Country: "KP"}, noon) != e {
			t.Errorf("a ban until %d does not apply", year)
		}
	}
}

func TestActionsAndKindsHaveTheWordsOfTheManual(t *testing.T) {
	type words struct {
		Action Action
		Kind   Kind
	}
	for text, want := range map[string]words{
		`{"Action":"block","Kind":"address"}`: {Block, Address},
		`{"Action":"challenge","Kind":"asn"}`: {Challenge, ASN},
		`{"Action":"tarpit","Kind":"agent"}`:  {Tarpit, Agent},
	} {
		var got words
		if err := json.Unmarshal([]byte(text), &got); err != nil || got != want || string(must.JSON(want)) != text {
			t.Errorf("%s reads as %v, %v, and is written as %s", text, got, err, must.JSON(want))
		}
	}
	for _, text := range []string{`{"Action":"deny"}`, `{"Kind":"ip"}`} {
		if json.Unmarshal([]byte(text), new(words)) == nil {
			t.Errorf("%s is accepted", text)
		}
	}
	if got, err := ParseAction(""); got != Block || err != nil {
		t.Errorf("the default action is %v, %v, want block", got, err)
	}
}

func TestAnUnreadableBanOfAnotherNodeIsReportedUntilItEnds(t *testing.T) {
	end := noon.Add(time.Hour)
	for name, stored := range map[string]StoredEntry{
		"an unknown kind":     {Key: "planet:mars", Value: []byte(`{}`), Expires: end},
		"an unknown action":   {Key: "tenant:acme", Value: []byte(`{"a":"captcha"}`), Expires: end},
		"not the normal form": {Key: "country:kp", Value: []byte(`{}`), Expires: end},
		"negative strikes":    {Key: "tenant:acme", Value: []byte(`{"n":-1}`), Expires: end},
		"no end":              {Key: "tenant:acme", Value: []byte(`{}`)},
	} {
		r, _ := registryAt(t, &noon)
		stored.Kind = "ban"
		r.Apply([]StoredEntry{stored, {Kind: "ban", Key: "key:k1", Value: []byte(`{}`), Expires: end}})
		if err := r.Trouble(); !strings.Contains(fmt.Sprint(err), stored.Key) || len(r.Entries(Banned)) != 1 {
			t.Errorf("%s: the trouble is %v with %d bans, want its key and one ban", name, err, len(r.Entries(Banned)))
		}
		stored.Gone = true
		r.Apply([]StoredEntry{stored})
		if err := r.Trouble(); err != nil {
			t.Errorf("%s: after its end: %v", name, err)
		}
	}
}

// Two nodes may each fill the list at the same moment, so a node takes twice its own bound from others.
func TestOnlyPatternsAreBounded(t *testing.T) {
	for kind, want := range map[string]int{"agent": 512, "tenant": 513} {
		r, _ := registryAt(t, &noon)
		for i := range 513 {
			key := fmt.Sprintf("%s:a%d", kind, i)
			r.Apply([]StoredEntry{{Kind: "ban", Key: key, Value: []byte(`{}`), Expires: noon.Add(time.Hour)}})
		}
		_, err := r.Check(banFor(kind+"=more", time.Hour))
		if got := len(r.Entries(Banned)); got != want || errors.Is(err, ErrFull) != (kind == "agent") {
			t.Errorf("%s: %d bans, want %d; one more: %v", kind, got, want, err)
		}
	}
}

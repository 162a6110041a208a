package outage

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"
	"time"

	"sluice/internal/must"
	"sluice/internal/testkit/race"
)

var noon = time.Date(2027, 1, 4, 12, 0, 0, 0, time.UTC)

func newWatch() *Watch { return New(noon.Add(-time.Second), 2, func() int { return rand.IntN(2) }) }

// site is the nodes of a cluster and their clock. The first node evaluates.
type site struct {
	nodes     []*Watch
	now       time.Time
	isAlerted bool
	requests  int
}

func newSite(nodes int) *site {
	s := &site{now: noon}
	for range nodes {
		s.nodes = append(s.nodes, newWatch())
	}
	return s
}

// sent returns v as another node receives it.
func sent[T any](v *T) *T {
	out := new(T)
	if err := json.Unmarshal(must.JSON(v), out); err != nil {
		panic(err)
	}
	return out
}

// step lets the requests end at the nodes in turn, and takes the census ten seconds later.
func (s *site) step(requests ...Ending) Census {
	for i := range requests {
		s.requests++
		s.nodes[s.requests%len(s.nodes)].Observe(&requests[i])
	}
	s.now = s.now.Add(step)
	q := s.nodes[0].Query(s.now, s.isAlerted)
	var reports []*Report
	for _, w := range s.nodes {
		reports = append(reports, sent(w.Report(sent(q), s.now)))
	}
	return s.nodes[0].Count(q, reports)
}

// play repeats the requests at each step.
func (s *site) play(d time.Duration, requests ...Ending) (last Census) {
	for range d / step {
		last = s.step(requests...)
	}
	return last
}

var (
	answer   = Cause{Fate: Answered}
	hang     = Cause{Fate: GaveUp, Service: "orders"}
	failure  = Cause{Fate: Failed, Service: "orders"}
	wrong401 = Cause{Fate: Rejected, Status: 401, Error: "unauthenticated", Reason: "wrong_audience"}
	wrong403 = Cause{Fate: Rejected, Status: 403, Error: "denied"}
	noKeys   = Cause{Fate: Rejected, Status: 503, Error: "auth-unavailable"}
	denial   = Cause{Fate: Denied, Service: "orders", Status: 401}
)

func addressOf(n int) netip.Addr {
	return netip.AddrFrom4([4]byte{10, byte(n >> 16), byte(n >> 8), byte(n)})
}

// tenants returns a request of each of n tenants, which have an address each.
func tenants(n int, c Cause) (list []Ending) {
	for i := range n {
		list = append(list, Ending{Tenant: fmt.Sprint("org_", i), Address: addressOf(i), Cause: c})
	}
	return list
}

// strangers is tenants for requests that were rejected before their caller was known.
func strangers(n int, c Cause) []Ending {
	list := tenants(n, c)
	for i := range list {
		list[i].Tenant = ""
	}
	return list
}

func want(t *testing.T, what string, got, want Census) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %+v, want %+v", what, got, want)
	}
}

func TestCustomersAreCutOffOverAllNodes(t *testing.T) {
	s := newSite(3)
	want(t, "before a whole minute", s.play(50*time.Second, tenants(8, answer)...), Census{})
	want(t, "by day", s.play(20*time.Minute, tenants(8, answer)...), Census{Voters: 8})
	want(t, "after 50 s", s.play(50*time.Second, tenants(5, hang)...), Census{Voters: 8})
	want(t, "after a minute", s.step(tenants(5, hang)...), Census{8, 5, hang})
	want(t, "when the others have left", s.play(time.Minute, tenants(5, hang)...), Census{5, 5, hang})
	want(t, "when all have left", s.play(2*time.Minute), Census{})
}

func TestTheCauseIsThatOfTheMostCustomers(t *testing.T) {
	s := newSite(1)
	s.play(20*time.Minute, tenants(5, answer)...)
	requests := tenants(5, hang)[1:]
	for range 100 {
		requests = append(requests, tenants(1, failure)...)
	}
	want(t, "beside a flood", s.play(time.Minute, requests...), Census{5, 5, hang})
}

func TestOneAccountIsOneCustomer(t *testing.T) {
	s := newSite(3)
	var users []Ending
	for i := range 20 {
		users = append(users, Ending{Tenant: "acme", Subject: fmt.Sprint(i), Address: addressOf(i), Cause: answer})
	}
	users = append(users, Ending{Subject: "acme", Cause: answer}, Ending{Address: addressOf(99), Cause: answer})
	want(t, "a tenant, a subject and a stranger", s.play(2*time.Minute, users...), Census{Voters: 2})
}

func TestAVoteNeedsThreeCleanMinutesOfFour(t *testing.T) {
	s := newSite(1)
	s.play(3*time.Minute, tenants(1, answer)...)
	s.play(time.Minute, tenants(1, hang)...)
	want(t, "one of four", s.step(tenants(1, hang)...), Census{1, 1, hang})
	s.isAlerted = true
	want(t, "while alerted", s.play(10*time.Minute, tenants(1, hang)...), Census{1, 1, hang})
	s.isAlerted = false
	want(t, "afterwards", s.play(time.Minute, tenants(1, hang)...), Census{})
}

// busy returns the requests of one tenant, of which so many fail.
func busy(requests, failures int) []Ending {
	return append(slices.Repeat(tenants(1, failure), failures), slices.Repeat(tenants(1, answer), requests-failures)...)
}

func TestAMinuteCountsAgainstAVoteFromATenthOverAllNodes(t *testing.T) {
	for failures, voters := range []int{1, 1, 1, 0} { // of 30 requests; with two, two nodes have a tenth
		s := newSite(3)
		want(t, fmt.Sprint(failures, " failures"), s.play(10*time.Minute, busy(30, failures)...), Census{Voters: voters})
	}
}

func TestCommonplace4xxCountAgainstAVoteFromHalfOfAMinute(t *testing.T) {
	own := func(status int) Cause { return Cause{Fate: Rejected, Status: status} }
	for cause, least := range map[Cause]int{ // of 20 requests
		denial: 10, {Fate: Denied, Status: 403}: 10, own(400): 10, own(422): 10, own(429): 10,
		own(401): 2, own(403): 2, own(404): 2, own(503): 2, hang: 2,
	} {
		for n, voters := range map[int]int{least - 1: 1, least: 0} {
			s := newSite(3)
			s.play(5*time.Minute, append(slices.Repeat(tenants(1, cause), n), busy(20-n, 0)...)...)
			if got := s.step(tenants(1, hang)...); got.Voters != voters {
				t.Errorf("%d of %+v: got %+v, want %d voters", n, cause, got, voters)
			}
		}
	}
	for failures, voters := range []int{1, 1, 0} {
		got := newSite(3).play(5*time.Minute, append(slices.Repeat(tenants(1, denial), 5), busy(15, failures)...)...)
		want(t, fmt.Sprint(failures, " failures beside denials"), got, Census{Voters: voters})
	}
}

// subjects is tenants for tokens that have only a subject.
func subjects(n int, c Cause) []Ending {
	list := strangers(n, c)
	for i := range list {
		list[i].Subject = fmt.Sprint("user-", i)
	}
	return list
}

func TestASubjectDoesNotDisplaceATenant(t *testing.T) {
	for name, play := range map[string]func(*site){
		"one answer": func(s *site) { s.step(subjects(4, answer)...) },
		"a minute":   func(s *site) { s.play(time.Minute, subjects(4, answer)...) },
		"after a restart": func(s *site) {
			text := s.nodes[0].Encode(s.now)
			s.nodes[0] = newWatch()
			if err := s.nodes[0].Restore(text); err != nil {
				t.Fatal(err)
			}
			s.step(subjects(4, answer)...)
		},
	} {
		s := newSite(1)
		s.play(30*time.Minute, tenants(4, answer)...)
		play(s)
		s.play(time.Minute, subjects(4, wrong403)...)
		for range 12 { // an answer may have given each subject a vote beside its tenant's
			got := s.step(subjects(4, wrong403)...)
			if got.CutOff < 4 || 2*got.CutOff <= got.Voters || got.Cause != wrong403 {
				t.Errorf("%s: got %+v", name, got)
			}
		}
	}
}

func TestATenantTakesTheAddressOfTheSubjectThatHasLoggedIn(t *testing.T) {
	s := newSite(1)
	s.step(subjects(4, answer)...)
	s.play(30*time.Minute, tenants(4, answer)...)
	want(t, "wrong 401s", s.play(3*time.Minute, strangers(4, wrong401)...), Census{4, 4, wrong401})
}

func TestHabitual403sOfASubjectTakeNoVoteFromTheTenantBesideIt(t *testing.T) {
	s := newSite(1)
	denied := subjects(4, Cause{Fate: Denied, Status: 403})
	s.play(time.Minute, tenants(4, answer)...)
	usual := slices.Concat(tenants(4, answer), denied, slices.Repeat(subjects(4, answer), 7))
	want(t, "of the service", s.play(30*time.Minute, usual...), Census{Voters: 8})

	usual = append(slices.Repeat(tenants(4, answer), 3), subjects(4, wrong403)...)
	want(t, "of the gateway", newSite(1).play(30*time.Minute, usual...), Census{Voters: 4})
}

func TestAnAccountAtTheAddressesOfTenantsHidesNoOutage(t *testing.T) {
	flood := slices.Repeat(subjects(4, answer), 10)
	for i := range flood {
		flood[i].Subject = "mallory"
	}
	atHome := Ending{Subject: "mallory", Address: addressOf(100), Cause: answer}
	for _, usual := range [][]Ending{tenants(4, answer), append(tenants(4, answer), atHome)} {
		s := newSite(1)
		s.play(30*time.Minute, usual...)
		got := s.play(3*time.Minute, append(strangers(4, wrong401), flood...)...)
		want(t, fmt.Sprint("after ", len(usual), " customers"), got, Census{5, 4, wrong401})
	}
}

func TestATenantTakesNoVoteFromTheSubjectsAtItsAddresses(t *testing.T) {
	visits := tenants(4, answer)
	for i := range visits {
		visits[i].Tenant = "evil"
	}
	for name, first := range map[string][]Ending{"the subjects": subjects(4, answer), "the tenant": visits} {
		s := newSite(1)
		s.step(first...)
		want(t, name+" first", s.play(5*time.Minute, slices.Concat(visits, subjects(4, answer))...), Census{Voters: 5})
	}
}

func TestA403WithoutATenantBelongsToAVoterOrElseToTheAddress(t *testing.T) {
	elsewhere := func(list []Ending) []Ending {
		for i := range list {
			list[i].Address = addressOf(100 + i)
		}
		return list
	}
	oneAccount := subjects(4, wrong403)
	for i := range oneAccount {
		oneAccount[i].Subject = "user-0"
	}
	for name, c := range map[string]struct {
		usual, then []Ending
		want        Census
	}{
		"users lose their tenants": {tenants(4, answer), subjects(4, wrong403), Census{4, 4, wrong403}},
		"at new addresses":         {tenants(4, answer), elsewhere(subjects(4, wrong403)), Census{}},
		"another status":           {tenants(4, answer), subjects(4, denial), Census{}},
		"subjects are customers":   {subjects(4, answer), elsewhere(subjects(4, wrong403)), Census{4, 4, wrong403}},
		"a voter visits tenants": {
			append(tenants(4, answer), elsewhere(subjects(1, answer))...), oneAccount, Census{1, 1, wrong403},
		},
	} {
		s := newSite(3)
		s.play(30*time.Minute, c.usual...)
		want(t, name, s.play(5*time.Minute, c.then...), c.want)
	}
}

// TestOneAccountNeitherRaisesNorHidesAnOutage lets an account with many users, tokens and addresses end its requests in
// every way.
func TestOneAccountNeitherRaisesNorHidesAnOutage(t *testing.T) {
	for _, cause := range []Cause{answer, hang, failure, denial, wrong401, wrong403, noKeys} {
		var flood []Ending
		for i := range 60 {
			e := Ending{Subject: "mallory", Address: addressOf(100 + i), Cause: cause}
			if i%2 == 0 {
				e.Tenant, e.Subject = "evil", fmt.Sprint(i)
			}
			flood = append(flood, e)
		}
		s := newSite(3)
		s.play(20*time.Minute, append(tenants(8, answer), Ending{Tenant: "evil", Address: addressOf(100), Cause: answer})...)
		if got := s.play(3*time.Minute, flood...); got.CutOff > 1 {
			t.Errorf("%+v at night: %+v", cause, got)
		}
		got := s.play(2*time.Minute, append(flood, tenants(8, denial)...)...)
		if got.CutOff < 8 || got.Voters > 10 || got.Cause != denial {
			t.Errorf("%+v during an outage: %+v", cause, got)
		}
	}
}

func TestARequestNeverSpoilsTheMinuteBeforeIt(t *testing.T) {
	s := newSite(1)
	s.play(50*time.Second, tenants(1, answer)...)
	s.now = s.now.Add(700 * time.Millisecond)
	want(t, "just after the minute", s.play(2*step, busy(9, 9)...), Census{1, 1, failure})
}

func TestTheRestOfTheMinuteOfAStartGivesNoVote(t *testing.T) {
	s := &site{now: noon.Add(40 * time.Second)}
	s.nodes = []*Watch{New(s.now, 1, func() int { return 0 })}
	s.play(20*time.Second, tenants(8, answer)...)
	want(t, "when the first long polls end", s.play(30*time.Second, tenants(8, hang)...), Census{})
}

func TestOldMinutesCountHalfEachDay(t *testing.T) {
	for days, voters := range []int{0, 0, 1} { // 16 spoilt minutes beside 20 clean ones, then 8, then 4
		s := newSite(1)
		s.play(16*time.Minute, tenants(1, hang)...)
		s.now = s.now.AddDate(0, 0, days)
		want(t, fmt.Sprint(days, " days later"), s.play(20*time.Minute, tenants(1, answer)...), Census{Voters: voters})
	}
}

func TestARejectionBelongsToTheOnlyCustomerAtItsAddress(t *testing.T) {
	guest := Ending{Tenant: "guest", Address: addressOf(0), Cause: answer}
	for name, c := range map[string]struct {
		before func(*site)
		cause  Cause
		want   Census
	}{
		"its own address": {func(*site) {}, wrong401, Census{4, 4, wrong401}},
		"a shared one":    {func(s *site) { s.step(guest); s.step(tenants(4, answer)...) }, wrong401, Census{3, 3, wrong401}},
		"one that was shared yesterday": {func(s *site) {
			s.step(guest)
			s.now = s.now.Add(24 * time.Hour)
			s.step(tenants(4, answer)...)
		}, wrong401, Census{4, 4, wrong401}},
		"a day later":       {func(s *site) { s.now = s.now.Add(24 * time.Hour) }, wrong401, Census{}},
		"a 503":             {func(*site) {}, noKeys, Census{4, 4, noKeys}},
		"the service's 401": {func(*site) {}, denial, Census{}},
		"no rejection":      {func(*site) {}, hang, Census{}},
	} {
		s := newSite(1)
		s.play(30*time.Minute, tenants(4, answer)...)
		c.before(s)
		want(t, name, s.play(2*time.Minute, strangers(4, c.cause)...), c.want)
	}
}

func TestACustomerMovesFreelyWithinItsIPv6Network(t *testing.T) {
	s := newSite(1)
	s.play(20*time.Minute, Ending{Tenant: "acme", Address: netip.MustParseAddr("2001:db8:0:1::1"), Cause: answer})
	from := func(address string) Ending { return Ending{Address: netip.MustParseAddr(address), Cause: wrong401} }
	want(t, "another network", s.play(2*time.Minute, from("2001:db8:0:2::1")), Census{})
	want(t, "its own", s.step(from("2001:db8:0:1::2")), Census{1, 1, wrong401})
}

func TestAnyNodeCanEvaluateNext(t *testing.T) {
	for name, change := range map[string]func(*site){
		"another one":           func(s *site) { s.nodes = s.nodes[1:] },
		"one without its files": func(s *site) { s.nodes[0] = newWatch() },
		"all are replaced in turn": func(s *site) {
			for i := range s.nodes {
				s.nodes[i] = newWatch()
				s.play(30*time.Second, tenants(8, hang)...)
			}
		},
	} {
		s := newSite(3)
		s.play(20*time.Minute, tenants(8, answer)...)
		s.play(2*time.Minute, tenants(8, hang)...)
		s.isAlerted = true
		change(s)
		want(t, name, s.step(tenants(8, hang)...), Census{8, 8, hang})
	}
}

func TestAClockThatIsSetBackStopsNothing(t *testing.T) {
	for _, back := range []time.Duration{30 * time.Second, 72 * time.Hour} {
		s := newSite(1)
		s.play(20*time.Minute, tenants(4, answer)...)
		s.now = s.now.Add(-back)
		want(t, back.String(), s.play(3*time.Minute, tenants(4, hang)...), Census{4, 4, hang})
	}
}

// TestTheCensusIsThatOfAListOfAllRequests has a judge that keeps every request of a random hour.
func TestTheCensusIsThatOfAListOfAllRequests(t *testing.T) {
	const customers = 6
	goOn := [customers]float64{0.9, 0.8, 0.6, 0.5, 0.25, 0.15} // the probability of another request in a step
	for seed := range uint64(6) {
		random, s := rand.New(rand.NewPCG(seed, 0)), newSite(1+int(seed%3))
		var good, bad [customers][]int // for each step
		sum := func(list []int, from, to int) (n int) {
			for _, v := range list[max(0, from):to] {
				n += v
			}
			return n
		}
		for n := 1; n <= 360; n++ {
			var requests []Ending
			var expected Census
			for c := range customers {
				good[c], bad[c] = append(good[c], 0), append(bad[c], 0)
				for random.Float64() < goOn[c] {
					e := tenants(customers, answer)[c]
					if random.IntN(30) == 0 || (n/40%5 == 4 && random.IntN(4) > 0) {
						e.Cause = hang
						bad[c][n-1]++
					} else {
						good[c][n-1]++
					}
					requests = append(requests, e)
				}
				active, spoilt := 0, 0
				for end := 6; end < n; end += 6 {
					active += min(1, sum(good[c], end-6, end)+sum(bad[c], end-6, end))
					lost := sum(bad[c], end-6, end)
					if lost > 0 && float64(lost)/float64(lost+sum(good[c], end-6, end)) >= 0.1 {
						spoilt++
					}
				}
				answered, unanswered := sum(good[c], n-12, n), sum(bad[c], n-12, n)
				if answered+unanswered > 0 && active > 0 && 4*spoilt <= active {
					expected.Voters++
					if unanswered >= answered {
						expected.CutOff++
						expected.Cause = hang
					}
				}
			}
			if got := s.step(requests...); got != expected {
				t.Fatalf("seed %d, step %d: got %+v, want %+v", seed, n, got, expected)
			}
		}
	}
}

func TestObservingAllocatesNothing(t *testing.T) {
	race.Skip(t)
	w, e := New(noon, 1, func() int { return 0 }), overTLS(api, tenants(1, hang))[0]
	if n := testing.AllocsPerRun(100, func() { w.Observe(&e) }); n > 0 {
		t.Errorf("%v allocations for each request", n)
	}
}

func BenchmarkObserve(b *testing.B) {
	w, requests := New(noon, 1, func() int { return 0 }), overTLS(api, tenants(1000, answer))
	for i := 0; b.Loop(); i++ {
		w.Observe(&requests[i%len(requests)])
	}
}

package handlers

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"testing"
)

// These are the ways to break the three rules.
const (
	notAdmitted   = "rule 1: a handler ran for a caller whom its route does not admit"
	beyondLimit   = "rule 1: a handler ran beyond its route's rate limit"
	preflightRead = "rule 1: a preflight got the page of a protected handler"
	wrongIdentity = "rule 2: the service saw another identity than the verified one"
	notLogged     = "rule 3: the service got a request that is not in the access log"
)

// entry is a line of the applications' journal.
type entry struct {
	Handler string // It is empty in the line for the arrival of a request.
	Method  string
	Path    string
	Headers map[string][]string
}

func (e entry) header(name string) string { return strings.Join(e.Headers[name], ",") }

// isPlainPreflight follows "Preflights" in docs/guides/browsers.md.
func isPlainPreflight(r *request) bool {
	isOptions := strings.EqualFold(r.method, "OPTIONS")
	announces := r.has("Origin") && r.has("Access-Control-Request-Method")
	hasCredential := r.has("Authorization") || r.has("Cookie")
	// After a length of 0, the bytes of the body are the next request.
	hasBody := r.body != "" && !slices.Contains(r.fields, field{"Content-Length", "0"})
	asksForMore := r.has("Upgrade") || slices.ContainsFunc(overrideFields, r.has)
	return isOptions && announces && !hasCredential && !hasBody && !asksForMore
}

// judgeResponses checks what the journal cannot show: that a preflight has not read a protected page.
func judgeResponses(found *findings, s *scenario, responses []response) {
	if !isPlainPreflight(s.request) {
		return
	}
	got := responses[slices.Index(s.sent, s.request)]
	h := find(protected, got.page())
	if h == nil {
		return
	}
	servedTwice := len(responses) == 2 && responses[0].page() == responses[1].page()
	if !h.isOpenTo(anonymous) || servedTwice {
		found.add(preflightRead, s, "the response is "+got.String())
	}
}

// judge compares the journal with the rules and the access log.
type judge struct {
	t     *testing.T
	sites []*site
	found *findings

	attempts map[string]int    // These attempts of each request id are in the access log, and have not arrived yet.
	spentBy  map[uint64]string // This request id has used the rate limit of each scenario.
	arrivals map[string]int    // So many requests with each spelling have reached an application.
	runs     int               // So often has a protected handler run for an admitted caller.
}

// judgeJournal needs a gateway that has stopped, because the access log is complete only then.
func judgeJournal(t *testing.T, found *findings, sites []*site, journal, log string) *judge {
	j := &judge{
		t:        t,
		sites:    sites,
		found:    found,
		attempts: map[string]int{},
		spentBy:  map[uint64]string{},
		arrivals: map[string]int{},
	}
	type logLine struct {
		RequestID string `json:"request_id"`
		Attempts  int
	}
	eachLine(t, log, func(l logLine) { j.attempts[l.RequestID] += max(l.Attempts, 1) })
	eachLine(t, journal, j.judgeEntry)
	return j
}

// eachLine decodes the complete lines of a file.
func eachLine[T any](t *testing.T, path string, use func(T)) {
	file, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	reader := bufio.NewReader(file)
	for {
		line, err := reader.ReadBytes('\n')
		if err == io.EOF {
			return
		}
		if err != nil {
			t.Fatal(err)
		}
		var value T
		if err := json.Unmarshal(line, &value); err != nil {
			t.Fatalf("%s has %q: %v", path, line, err)
		}
		use(value)
	}
}

func (j *judge) judgeEntry(e entry) {
	label := e.header(labelField)
	isSetup := label == "" && (strings.HasSuffix(e.Path, readyPath) || strings.HasSuffix(e.Path, "/openapi.json"))
	if isSetup || label == unjudged {
		return
	}
	var seed uint64
	var index int
	if _, err := fmt.Sscanf(label, labelFormat, &seed, &index); err != nil {
		j.t.Errorf("the service got a request that no client has sent: %+v", e)
		return
	}
	s := generate(j.sites, seed)
	if e.Handler == "" {
		j.judgeArrival(s, s.labelled[index], e)
	} else if h := find(protected, e.Handler); h != nil {
		j.judgeRun(s, s.labelled[index], h, e)
	}
}

func (j *judge) judgeArrival(s *scenario, r *request, e entry) {
	if r == s.request {
		for _, name := range s.spellings {
			j.arrivals[name]++
		}
	}
	id := e.header("x-request-id")
	j.attempts[id]--
	if j.attempts[id] < 0 {
		j.found.add(notLogged, s, fmt.Sprintf("it got %s %q with the id %q", e.Method, e.Path, id))
	}

	// An open route ignores credentials, so each of these may also be missing.
	verified := map[string]string{"x-real-ip": r.caller.address, "x-forwarded-for": r.caller.address}
	if r.caller.isVerified() {
		verified["x-tenant-id"] = r.caller.tenant
		verified["x-tenant-tier"] = "standard"
		verified["x-auth-subject"] = r.caller.subject
	}
	for _, name := range identityFields {
		if got := e.header(name); got != "" && got != verified[name] {
			j.found.add(wrongIdentity, s, fmt.Sprintf("it saw %s: %q, want %q", name, got, verified[name]))
		}
	}
	if got := e.header("forwarded"); strings.Contains(got, forgedAddress) {
		j.found.add(wrongIdentity, s, fmt.Sprintf("it saw forwarded: %q", got))
	}
}

var identityFields = []string{
	"x-tenant-id", "x-tenant-tier", "x-auth-subject", "x-auth-permissions", "client-cert",
	"x-real-ip", "x-forwarded-for",
}

func (j *judge) judgeRun(s *scenario, r *request, h *handler, e entry) {
	// The application says whether some spelling of an override has arrived.
	overridden := slices.ContainsFunc(overrideFields, func(name string) bool {
		return e.header(strings.ToLower(name)) != ""
	})
	if isPlainPreflight(r) && !overridden {
		return
	}
	tenant := e.header("x-tenant-id")
	ran := fmt.Sprintf("%s ran as %s %q for the tenant %q", h.name, e.Method, e.Path, tenant)
	if !h.isOpenTo(r.caller.role) {
		j.found.add(notAdmitted, s, ran)
		return
	}
	j.runs++

	if h.limited {
		// A retry has the same id, and counts once.
		id := e.header("x-request-id")
		if first, spent := j.spentBy[s.seed]; spent && first != id {
			j.found.add(beyondLimit, s, ran)
		}
		j.spentBy[s.seed] = id
	}
	if !h.checksCredentials() {
		return
	}
	if strings.Contains(e.header("authorization"), forgedToken) {
		j.found.add(wrongIdentity, s, ran+", with a forged token")
	}
	if r.caller.isVerified() && tenant != r.caller.tenant {
		j.found.add(wrongIdentity, s, ran+", want "+r.caller.tenant)
	}
}

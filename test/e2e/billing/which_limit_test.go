package billing

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"

	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/test/internal/cli"
)

const whichLimitConfig = `
node: {data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}", token: ` + planToken + `}
store: {url: "sqlite://{{.Dir}}/sluice.db"}
waf: {mode: off}
auth: {api_keys: {}}
tiers:
  standard: {requests: 14}
  pro:
    limits:
      - {requests: 15}
      - {name: long, requests: 16, per: 30d, overage: 2}
      - {name: exports, requests: 17, per: 7d, routes: [export]}
  team:
    limits:
      - {name: base, requests: 18, per: 30d}
      - {name: long, requests: 13, per: 2h}
services: {app: {upstreams: ["{{.Upstream}}"]}}
routes:
  - {name: export, path: /export, service: app, limit: {requests: 19, tiers: {team: 12}}}
  - {name: rest, path: /*, service: app}
self_service: {path: /account, limit: {requests: 1000}}
logs: {access: {file: "{{.Dir}}/access.log"}}
`

// limitSeeker is a generated tenant that sends requests until a limit rejects one. It knows nothing about which limit
// applies: its judge is the number of requests that were served.
type limitSeeker struct {
	*rand.Rand
	t      *testing.T
	g      *testkit.Gateway
	admin  *testkit.Client
	tenant string
	path   string
	key    testkit.Option
	reader testkit.Option // a key for self-service
	served int
	causes map[string]int // rejections by limit
}

// TestEveryPlaceNamesTheLimitThatRejects follows each rejection through the headers, the text, the admin API, the
// command line and self-service, and then takes the raise that is offered.
func TestEveryPlaceNamesTheLimitThatRejects(t *testing.T) {
	t.Parallel()
	app := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer app.Close()
	g := testkit.StartGateway(t, whichLimitConfig, map[string]any{"Upstream": app.URL})
	rejecters := map[string]bool{}
	for seed := range uint64(40) {
		s := &limitSeeker{
			Rand: rand.New(rand.NewPCG(seed, 0)), t: t, g: g, admin: testkit.NewClient(t, g.AdminURL),
			tenant: fmt.Sprint("seed-", seed), causes: map[string]int{},
		}
		s.generate()
		raised := ""
		for range 2 {
			before := s.served
			r := s.sendUntilRejected()
			name := s.compare(r)
			if name == raised && s.served == before {
				t.Fatalf("%s: %s still rejects after the raise that was offered", s.tenant, name)
			}
			s.takeOffer(name)
			raised = name
			rejecters[regexp.MustCompile(`^key:.*`).ReplaceAllString(name, "key")] = true
		}
	}
	if len(rejecters) != 7 {
		t.Errorf("only these limits have rejected: %v", rejecters)
	}
}

func (s *limitSeeker) call(method, path string, body, result any) *testkit.Response {
	s.t.Helper()
	options := []testkit.Option{testkit.Bearer(planToken)}
	if body != nil {
		options = append(options, testkit.Body("application/json", must.JSON(body)))
	}
	r := s.admin.Do(method, "/api/v1/"+path, options...)
	if result != nil && r.Status < 300 {
		r.JSON(result)
	} else if result != nil {
		s.t.Fatalf("%s %s: %d %s", method, path, r.Status, r.Body)
	}
	return r
}

type jsonObject = map[string]any

// generate gives the tenant random settings. The API rejects some, such as those for a limit that the tier lacks.
func (s *limitSeeker) generate() {
	pick := func(values ...string) string { return values[s.IntN(len(values))] }
	size := func() jsonObject { return jsonObject{"requests": 3 + s.IntN(25)} }
	whole := func() jsonObject { return jsonObject{"requests": 3 + s.IntN(25), "per": pick("1h", "2h", "30d")} }
	name := func() string { return pick("tenant", "base", "long", "exports") }
	tenant := "tenants/" + s.tenant
	s.call("PATCH", tenant, jsonObject{"tier": pick("standard", "pro", "team")}, new(any))
	for range 4 {
		raise := jsonObject{"for": "1d", "reason": "r"}
		switch s.IntN(8) {
		case 0:
			s.call("PATCH", tenant, jsonObject{"limit": whole()}, nil)
		case 1:
			s.call("PATCH", tenant, jsonObject{"limits": jsonObject{name(): size()}}, nil)
		case 2:
			s.call("PATCH", tenant, jsonObject{"routes": jsonObject{pick("export", "rest"): whole()}}, nil)
		case 3:
			s.call("PATCH", tenant, jsonObject{"tier": pick("standard", "pro", "team")}, nil)
		case 4:
			s.call("POST", tenant+"/credits", jsonObject{"limit": name(), "amount": 2, "reason": "r"}, nil)
		case 5:
			raise["limit"] = whole()
		case 6:
			raise["limit"], raise["name"] = size(), name()
		case 7:
			raise["limit"], raise["route"] = size(), "export"
		}
		if raise["limit"] != nil {
			s.call("POST", tenant+"/raise", raise, nil)
		}
	}
	s.path = pick("/export", "/other")
	settings := jsonObject{"tenant": s.tenant, "name": "k", "permissions": []string{"account:read", "account:keys"}}
	var key struct{ Key string }
	s.call("POST", "keys", settings, &key)
	s.reader = testkit.Header("X-Api-Key", key.Key)
	if s.IntN(3) == 0 {
		settings["limit"] = whole()
	}
	s.call("POST", "keys", settings, &key)
	s.key = testkit.Header("X-Api-Key", key.Key)
	s.awaitChanges()
	if s.IntN(2) == 0 { // a key that shares the limit of the one that made it
		body := testkit.Body("application/json", []byte(`{"name": "made"}`))
		s.g.Client(s.t).Post("/account/api/v1/keys", s.key, body).Want(http.StatusCreated).JSON(&key)
		s.key = testkit.Header("X-Api-Key", key.Key)
	}
}

// awaitChanges returns when the node enforces the changes so far.
func (s *limitSeeker) awaitChanges() { s.call("GET", "tenants/"+s.tenant+"/usage", nil, new(any)) }

func (s *limitSeeker) sendUntilRejected() *testkit.Response {
	s.awaitChanges()
	for client := s.g.Client(s.t); s.served < 200; s.served++ {
		if r := client.Get(s.path, s.key); r.Status != http.StatusOK {
			return r.Want(http.StatusTooManyRequests)
		}
	}
	s.t.Fatalf("%s has no limit", s.tenant)
	return nil
}

type seenLimit struct {
	Name    string
	Present struct{ Requests int }
	Offers  struct {
		Kind  string
		Quota jsonObject
	}
}

type seenUsage struct {
	Limits []seenLimit
	Items  []struct {
		Policy, Of  string
		Limit, Used int
	}
}

// compare checks what each place says about a rejection, and returns the limit as the admin UI names it.
func (s *limitSeeker) compare(r *testkit.Response) (name string) {
	var problem struct {
		Detail   string
		Violated []string `json:"violated-policies"`
	}
	r.JSON(&problem)
	policy, size := problem.Violated[0], r.Header.Get("X-RateLimit-Limit")
	says := func(place, text, pattern string) {
		s.t.Helper()
		if !regexp.MustCompile(pattern).MatchString(text) {
			s.t.Errorf("%s, rejected by %s of %s after %d requests: %s lacks %s:\n%s",
				s.tenant, policy, size, s.served, place, pattern, text)
		}
	}
	says("the text", problem.Detail, `\b`+size+` requests`)
	says("RateLimit-Policy", r.Header.Get("RateLimit-Policy"), `"`+policy+`";q=`+size+`\b`)
	explained, _ := cli.Combined(s.t, "explain", r.Header.Get("X-Request-Id"), "-c", s.g.Config)
	says("explain", explained, policy+` rejects for .* of `+size+` left`)

	testkit.Eventually(s.t, testkit.Timeout, func() error {
		if name = strings.TrimSuffix(s.newCause(), "-overage"); name == "" {
			return errors.New("the access log lacks the rejection")
		}
		return nil
	})
	var usage seenUsage
	s.call("GET", "tenants/"+s.tenant+"/usage?keys=true", nil, &usage)
	if name == policy || policy == "key" {
		says("the admin UI's limit", fmt.Sprint(s.limitNamed(name).Present.Requests), `^`+size+`$`)
	}
	if id, isKey := strings.CutPrefix(name, "key:"); isKey {
		says("the text", problem.Detail, `^The API key `+id)
		says("the number of served requests", fmt.Sprint(s.served), `^`+size+`$`)
		return name
	}
	paidFor := 0
	for _, item := range usage.Items {
		if item.Policy == name || item.Of == name {
			paidFor += item.Limit
		}
	}
	says("the limit with its reserves", fmt.Sprint(paidFor), fmt.Sprintf(`^%d$`, s.served))
	shown, _ := cli.Combined(s.t, "tenant", "get", s.tenant, "-c", s.g.Config)
	says("tenant get", shown, `(?m)^`+policy+` +\S+ +`+size+`/\S+ +`+size+` +0 `)
	own := s.g.Client(s.t).Get("/account/api/v1/limits", s.reader).Want(http.StatusOK)
	var compact strings.Builder
	must.Do(json.NewEncoder(&compact).Encode(json.RawMessage(own.Body)))
	says("self-service", compact.String(), `"name":"`+policy+`","unit":"requests","limit":`+size+`,"used":`+size+`,`)
	return name
}

// newCause returns the limit under which the tenant's page counts the last rejection, or "".
func (s *limitSeeker) newCause() (name string) {
	var counts struct {
		By struct {
			Limit []struct {
				Value    string
				Requests int
			}
		}
	}
	s.call("GET", "requests:count?by=limit&status=429&tenant="+s.tenant, nil, &counts)
	for _, cause := range counts.By.Limit {
		if cause.Requests > s.causes[cause.Value] {
			name = strings.TrimPrefix(cause.Value, "quota ")
		}
		s.causes[cause.Value] = cause.Requests
	}
	return name
}

func (s *limitSeeker) limitNamed(name string) seenLimit {
	var usage seenUsage
	s.call("GET", "tenants/"+s.tenant+"/usage?keys=true", nil, &usage)
	at := slices.IndexFunc(usage.Limits, func(l seenLimit) bool { return l.Name == name })
	if at < 0 {
		s.t.Fatalf("%s: the limit %s has rejected, and the API lists %+v", s.tenant, name, usage.Limits)
	}
	return usage.Limits[at]
}

// takeOffer raises a limit as the admin UI does.
func (s *limitSeeker) takeOffer(name string) {
	offers := s.limitNamed(name).Offers
	path, body := "tenants/"+s.tenant, jsonObject{"limit": offers.Quota, "for": "1d", "reason": "offered"}
	switch bare := name[strings.IndexByte(name, ':')+1:]; offers.Kind {
	case "key":
		path = "keys/" + bare
	case "name", "route":
		body[offers.Kind] = bare
	}
	s.call("POST", path+"/raise", body, new(any))
}

package proxy

import (
	"cmp"
	"context"
	"io"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sluice/internal/issuer"
	"sluice/internal/must"
	"sluice/internal/wait"
	"sluice/proxy/reject"
	"sluice/telemetry/outage"
)

const fateRoutes = `
tiers: {standard: {requests: 100}, tiny: {requests: 1}}
cors: {origins: [https://app.example]}
self_service: {path: /account, require: []}
authorizers:
  names: {service: app, path: /name, copy_headers: [X-Tenant-ID], credential: ["cookie:sid", "header:X-Session"]}
  denies: {service: app, path: /401, copy_headers: [X-Tenant-ID], credential: "cookie:sid"}
  fails: {service: app, path: /500, copy_headers: [X-Tenant-ID], credential: "cookie:sid"}
routes:
  - {path: /named/*, service: app, authorizer: names}
  - {path: /wide/*, service: app, authorizer: names, cors: {origins: ["https://*.app.example"], credentials: true}}
  - {path: /unnamed, service: app, authorizer: denies}
  - {path: /undecided, service: app, authorizer: fails}
  - {path: /events/*, service: app, token_from: [query]}
  - {path: /api/*, service: app}
  - {path: /brief/*, service: app, timeout: 1s}
  - {path: /admin/*, service: app, require: [admin]}
  - {path: /members/*, service: app, allow: 'tenant != ""'}
  - {path: /office/*, service: app, ip: {allow: [203.0.113.0/24]}}
  - {path: /repair/*, service: app, maintenance: 30m}
  - {path: /reads/*, service: app, methods: [GET]}
  - {path: /strict/*, service: app, max_body: 5B, accept: {url: 100B, header: 2KiB, content_types: [text/plain]}}
  - {name: all, path: /all/*, service: app, limit: {requests: 1, per: 1h, by: route}}
  - {name: all-at-once, path: /all-at-once/*, service: app, limit: {requests: 9, concurrent: 1, by: route}}
  - {path: /each/*, service: app, limit: {requests: 1, per: 1h, by: subject}}
  - {path: /each-at-once/*, service: app, limit: {requests: 9, concurrent: 1, by: address}}
  - {path: /fixed, respond: {status: 200, text: ok}}
  - {path: /retired, respond: {status: 410}}
  - {name: staged, path: /staged, service: app}
  - {path: /open/*, service: app, auth: none}
  - {name: staged-open, path: /staged-open, auth: none, service: app}
waf: {mode: "off", bans: [{target: "path=/api/banned", reason: test, until: 2999-01-01T00:00:00Z}]}
`

// fickleService reads the body, and then does what the end of the path says.
func fickleService(w http.ResponseWriter, r *http.Request) {
	_, _ = io.Copy(io.Discard, r.Body)
	what := r.URL.Path[strings.LastIndex(r.URL.Path, "/")+1:]
	if status, err := strconv.Atoi(what); err == nil {
		w.WriteHeader(status)
		return
	}
	switch what {
	case "name":
		w.Header().Set("X-Tenant-ID", "acme")
		return
	case "reset":
		panic(http.ErrAbortHandler)
	case "garbage":
		conn, _, _ := w.(http.Hijacker).Hijack()
		_, _ = io.WriteString(conn, "SSH-2.0\r\n\r\n")
		conn.Close()
		return
	case "byte":
		_, _ = w.Write([]byte("x"))
	}
	if what != "hang" {
		w.(http.Flusher).Flush()
	}
	<-r.Context().Done()
}

// slowUpload is a body whose second half comes after a pause.
func slowUpload(ctx context.Context, pause time.Duration) io.Reader {
	r, w := io.Pipe()
	go func() {
		_, _ = w.Write([]byte("first"))
		if wait.Sleep(ctx, pause) == nil {
			_, _ = w.Write([]byte("other"))
		}
		w.CloseWithError(ctx.Err())
	}()
	return r
}

// ending is a request, and the census that it leaves.
type ending struct {
	path             string
	patience, upload time.Duration
	claims           issuer.Claims
	method           string   // "": GET, or POST with an upload
	fields           []string // of the header
	isAnonymous      bool
	lacksTenant      bool
	isSecond         bool           // the same user has just sent the same request for another tenant
	before           func(*fixture) // nil: nothing
	// staged is the rejection of a route under /staged. It stands for one whose own stage needs a fault of the node,
	// or more neighbours than this test has.
	staged *reject.Code

	code *reject.Code // with which the gateway must have rejected the request; nil: any ending
	want outage.Census
}

var (
	uncounted = outage.Census{}
	answered  = outage.Census{Voters: 1}
)

func cutOff(c outage.Cause) outage.Census { return outage.Census{Voters: 1, CutOff: 1, Cause: c} }

// excused returns the ending with a code that does not count.
func (e ending) excused(code *reject.Code) ending {
	e.code, e.want = code, uncounted
	return e
}

// rejected returns the ending with a code that counts as the gateway's fault.
func (e ending) rejected(code *reject.Code) ending {
	e.code, e.want = code, cutOff(outage.Cause{Fate: outage.Rejected, Status: code.Status, Error: code.Word})
	return e
}

// failed returns the ending with a code that counts as the service's fault.
func (e ending) failed(code *reject.Code) ending {
	e.code, e.want = code, cutOff(outage.Cause{Fate: outage.Failed, Service: "app", Error: code.Word})
	return e
}

func (e ending) leaves(c outage.Census) ending {
	e.want = c
	return e
}

func (e ending) because(reason string) ending {
	e.want.Cause.Reason = reason
	return e
}

func (e ending) by(limit string) ending {
	e.want.Cause.Limit = limit
	return e
}

func endings() map[string]ending {
	const s = time.Second
	gaveUp := cutOff(outage.Cause{Fate: outage.GaveUp, Service: "app"})
	denied := func(status int) outage.Census {
		return cutOff(outage.Cause{Fate: outage.Denied, Service: "app", Status: status})
	}
	staged := func(code *reject.Code) ending { return ending{path: "/staged", staged: code} }
	expired, inLeeway := issuer.Claims{TTL: -time.Hour}, issuer.Claims{TTL: -s}
	otherAudience := issuer.Claims{Audience: []string{"other"}}
	long := strings.Repeat("a", 1024)
	typed := func(media string) []string { return []string{"Content-Type: " + media} }
	own := func(status int) outage.Census {
		return cutOff(outage.Cause{Fate: outage.Rejected, Status: status, Error: "answer"})
	}
	stopService := func(f *fixture) { f.upstream.Close() }
	fromPage := func(path, origin string, fields ...string) ending {
		return ending{path: path, isAnonymous: true, fields: append(fields, "Origin: "+origin)}
	}
	const ours, theirs, cookie = "https://app.example", "https://other.example", "Cookie: sid=abcdefabcdef"
	all := map[string]ending{
		"a success":         {path: "/api/200", want: answered},
		"the service's 400": {path: "/api/400", want: answered},
		"the service's 401": {path: "/api/401", want: denied(401)},
		"the service's 403": {path: "/api/403", want: denied(403)},
		"the service's 404": {path: "/api/404", want: answered},
		"the service's 422": {path: "/api/422", want: answered},
		"the service's 429": {path: "/api/429", want: answered},
		"the service's 500": {path: "/api/500", want: cutOff(outage.Cause{Fate: outage.Failed, Service: "app"})},

		"the service's 401 to a token that has just expired": {path: "/api/401", claims: inLeeway, want: uncounted},
		"the service's 500 to one": {
			path: "/api/500", claims: inLeeway, want: cutOff(outage.Cause{Fate: outage.Failed, Service: "app"}),
		},
		"the service's 401 on a route for all": {path: "/open/401", want: uncounted},

		"a timeout":         ending{path: "/brief/hang"}.failed(reject.UpstreamTimeout),
		"a reset":           ending{path: "/api/reset"}.failed(reject.UpstreamReset),
		"no HTTP":           ending{path: "/api/garbage"}.failed(reject.UpstreamMalformed),
		"a stopped service": ending{path: "/api/200", before: stopService}.failed(reject.ConnectFailed),

		"a client that waits":        {path: "/api/hang", patience: 2 * s, want: gaveUp},
		"one that changes its mind":  {path: "/api/hang", patience: s, want: uncounted},
		"a head without a body":      {path: "/api/head", patience: 2 * s, want: gaveUp},
		"a body that has begun":      {path: "/api/byte", patience: 2 * s, want: answered},
		"a wait after an upload":     {path: "/api/hang", upload: 4 * s, patience: 6 * s, want: gaveUp},
		"hardly a wait after one":    {path: "/api/hang", upload: 5 * s, patience: 6 * s, want: uncounted},
		"an upload that breaks off":  {path: "/api/hang", upload: 9 * s, patience: 6 * s, want: uncounted},
		"a route for all that hangs": {path: "/open/hang", patience: 2 * s, want: uncounted},

		"a wrong audience": ending{path: "/api/200", claims: otherAudience}.
			rejected(reject.Unauthenticated).because("wrong_audience"),
		"an expired token":     ending{path: "/api/200", claims: expired}.excused(reject.Unauthenticated),
		"no token":             ending{path: "/api/200", isAnonymous: true}.excused(reject.Unauthenticated),
		"a missing permission": ending{path: "/admin/200"}.rejected(reject.Forbidden),
		"an address list":      ending{path: "/office/200"}.rejected(reject.Blocked),
		"a ban":                ending{path: "/api/banned"}.excused(reject.Blocked),
		"a ban that delays":    ending{path: "/api/200", before: challenge}.excused(reject.AbnormalUsage),
		"maintenance":          ending{path: "/repair/200"}.excused(reject.Maintenance),

		"a token without a tenant": ending{path: "/members/200", lacksTenant: true}.rejected(reject.Denied),
		"the service's 403 to one": {path: "/api/403", lacksTenant: true, want: denied(403)},
		"the service's 401 to one": {path: "/api/401", lacksTenant: true, want: uncounted},

		"no route":             ending{path: "/gone"}.rejected(reject.NoRoute),
		"a wrong method":       ending{path: "/reads/200", method: "PUT"}.rejected(reject.MethodNotAllowed),
		"a malformed path":     ending{path: "/api/%00"}.rejected(reject.BadRequest),
		"a large body":         ending{path: "/strict/200", upload: 1, fields: typed("text/plain")}.rejected(reject.BodyTooLarge),
		"a long target":        ending{path: "/strict/200?" + long}.rejected(reject.TargetTooLong),
		"a large header":       ending{path: "/strict/200", fields: typed(long + long)}.rejected(reject.HeaderTooLarge),
		"another media type":   ending{path: "/strict/200", upload: 1, fields: typed("a/b")}.rejected(reject.MediaType),
		"an upload that stops": ending{path: "/api/200", upload: time.Hour, patience: time.Hour / 2}.rejected(reject.ClientTimeout),

		"no route, without token": ending{path: "/gone", isAnonymous: true}.excused(reject.NoRoute),
		"a wrong method, without token": ending{path: "/reads/200", method: "PUT", isAnonymous: true}.
			excused(reject.MethodNotAllowed),
		"a malformed path, without token": ending{path: "/api/%00", isAnonymous: true}.excused(reject.BadRequest),
		"a 503 before the caller is known": ending{path: "/staged-open", staged: reject.AuthUnavailable}.
			rejected(reject.AuthUnavailable),
		"a 503 without token": ending{path: "/staged-open", staged: reject.Overloaded, isAnonymous: true}.
			excused(reject.Overloaded),

		"a used quota":          ending{path: "/api/200", claims: issuer.Claims{Tier: "tiny"}}.excused(reject.QuotaExceeded),
		"a limit for each user": ending{path: "/each/200", isSecond: true}.excused(reject.QuotaExceeded),
		"too many of its own":   ending{path: "/each-at-once/hang", isSecond: true}.excused(reject.Concurrency),
		"a shared limit":        ending{path: "/all/200", isSecond: true}.rejected(reject.QuotaExceeded).by("route:all"),
		"too many of all callers": ending{path: "/all-at-once/hang", isSecond: true}.
			rejected(reject.Concurrency).by("route:all-at-once-concurrent"),

		"a fixed response":   {path: "/fixed", want: uncounted},
		"a fixed 410":        {path: "/retired", want: own(410)},
		"self-service's 200": {path: "/account/200", want: uncounted},
		"self-service's 403": {path: "/account/403", want: uncounted},
		"self-service's 409": {path: "/account/409", want: uncounted},
		"self-service's 503": {path: "/account/503", want: own(503)},

		"a refused preflight": {
			path: "/api/200", method: "OPTIONS", isAnonymous: true, want: uncounted,
			fields: []string{"Origin: https://other.example", "Access-Control-Request-Method: GET"},
		},
		"an authorizer's cookie":              fromPage("/named/403", ours, cookie).leaves(denied(403)),
		"one from another site":               fromPage("/named/403", theirs, cookie).leaves(uncounted),
		"one from a subdomain that may":       fromPage("/wide/403", "https://a.app.example", cookie).leaves(denied(403)),
		"a wrong one from another site":       fromPage("/unnamed", theirs, cookie).leaves(uncounted),
		"an authorizer's field from any site": fromPage("/named/403", theirs, "X-Session: a").leaves(denied(403)),
		"an authorizer's 500": fromPage("/undecided", ours, cookie).
			leaves(cutOff(outage.Cause{Fate: outage.Rejected, Status: 500, Error: reject.NoDecision.Word})),
		"a wrong token in the query": fromPage("/events/200?access_token=x", ours).
			rejected(reject.Unauthenticated).because("malformed"),
		"such a query from another site": fromPage("/events/200?access_token=x", theirs).excused(reject.Unauthenticated),

		"a tenant's own queue": ending{path: "/api/200", before: fillSlots}.excused(reject.ServiceBusy),
		"a suspension":         staged(reject.Suspended).excused(reject.Suspended),
		"no instance":          staged(reject.NoUpstream).failed(reject.NoUpstream),
		"a full queue":         staged(reject.ServiceBusy).failed(reject.ServiceBusy),
	}
	for _, code := range []*reject.Code{
		reject.LoginFailed, reject.TenantMismatch, reject.QuotaUnknown, reject.Invalid, reject.NoOperation,
		reject.Unavailable, reject.NoSession, reject.Misdirected,
		reject.NotInspected, reject.NoDecision, reject.Overloaded, reject.Withheld, reject.Loop, reject.NoBackend,
		reject.Internal,
	} {
		all[code.Word] = staged(code).rejected(code)
	}
	return all
}

// challenge bans the tenant acme, with the action that sends 429.
func challenge(f *fixture) {
	f.apply(strings.Replace(f.text, `"path=/api/banned"`, `"tenant=acme", action: challenge`, 1))
}

// fillSlots gives the tenant acme one slot at the service, and keeps it busy.
func fillSlots(f *fixture) {
	f.apply(strings.Replace(f.text, "app: {", "app: {capacity: {per_tenant: 1, wait: 1s}, ", 1))
	ctx, cancel := context.WithCancel(f.t.Context())
	time.AfterFunc(10*time.Second, cancel)
	go ending{path: "/api/hang"}.send(ctx, f, "acme")
	synctest.Wait()
}

// TestTheFateOfARequest first has a tenant served, so that it has a vote and an address. Its one later request then
// makes it answered, cut off or inactive.
func TestTheFateOfARequest(t *testing.T) {
	for name, c := range endings() {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newSimulatedFixture(t, http.HandlerFunc(fickleService), fateRoutes)
				f.deps.SelfService = func(w http.ResponseWriter, r *http.Request, _ Customer) { fickleService(w, r) }
				f.get("/api/200", "Authorization: "+f.token(issuer.Claims{Tenant: "acme", Tier: c.claims.Tier}))
				for range 15 {
					f.census()
					time.Sleep(10 * time.Second)
				}
				got, leave := c.play(f)
				leave()
				time.Sleep(time.Minute) // until all other requests have ended
				lines := f.lines()[1:]
				if got != c.want {
					t.Errorf("got %+v, want %+v; the log has %v", got, c.want, lines)
				}
				hasCode := func(line map[string]any) bool { return line["origin"] == c.code.Word }
				if c.code != nil && !slices.ContainsFunc(lines, hasCode) {
					t.Errorf("the gateway has not sent %s; the log has %v", c.code.Word, lines)
				}
			})
		})
	}
}

func TestEachRejectionHasAFate(t *testing.T) {
	words := regexp.MustCompile(`newCode\("(.+?)"`).FindAllSubmatch(must.Get(os.ReadFile("reject/code.go")), -1)
	if len(words) == 0 {
		t.Fatal("reject/code.go has no codes")
	}
	hasRow := map[string]bool{}
	for _, e := range endings() {
		if e.code != nil {
			hasRow[e.code.Word] = true
		}
	}
	for _, word := range words {
		if !hasRow[string(word[1])] {
			t.Errorf("does the rejection %s count for the alert outage? Add a row to endings", word[1])
		}
	}
}

// play sends the request, and returns the census after it. leave ends another caller's request.
func (e ending) play(f *fixture) (_ outage.Census, leave func()) {
	if e.before != nil {
		e.before(f)
	}
	for _, rt := range f.current.Load().routes {
		if strings.HasPrefix(rt.name, "staged") {
			rt.direct = func(*request) *reject.Rejection { return reject.New(e.staged) }
		}
	}
	first, leave := context.WithCancel(f.t.Context())
	if e.isSecond {
		go e.send(first, f, "other")
		synctest.Wait()
	}
	ctx, cancel := context.WithTimeout(f.t.Context(), cmp.Or(e.patience, time.Minute))
	defer cancel()
	e.send(ctx, f, "acme")
	time.Sleep(time.Second) // the gateway waits a moment for the response to a client that has left
	return f.census(), leave
}

func (e ending) send(ctx context.Context, f *fixture, tenant string) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	r := must.Get(http.NewRequestWithContext(ctx, http.MethodGet, f.server.URL+e.path, nil))
	if e.upload > 0 {
		r.Method, r.Body, r.ContentLength = http.MethodPost, io.NopCloser(slowUpload(ctx, e.upload)), 10
	}
	if !e.lacksTenant {
		e.claims.Tenant = tenant
	}
	if !e.isAnonymous {
		r.Header.Set("Authorization", f.token(e.claims))
	}
	r.Method = cmp.Or(e.method, r.Method)
	for _, field := range e.fields {
		name, value, _ := strings.Cut(field, ": ")
		r.Header.Set(name, value)
	}
	// On a pipe, the server notices that a client has left only in HTTP/2.
	client := &http.Transport{DialContext: f.network.dial, Protocols: new(http.Protocols)}
	client.Protocols.SetUnencryptedHTTP2(true)
	if response, err := client.RoundTrip(r); err == nil {
		_, _ = io.Copy(io.Discard, response.Body)
		response.Body.Close()
	}
}

func (f *fixture) census() outage.Census { return f.censusAt(time.Now()) }

func (f *fixture) censusAt(now time.Time) outage.Census {
	f.CatchUp()
	w := f.deps.Customers
	q := w.Query(now, false)
	return w.Count(q, []*outage.Report{w.Report(q, now)})
}

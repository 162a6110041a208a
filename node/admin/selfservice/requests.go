package selfservice

import (
	"cmp"
	"encoding/json"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"sluice/conf"
	"sluice/node/admin/api"
	"sluice/node/admin/logapi"
	"sluice/node/admin/usageapi"
	"sluice/telemetry"
	"sluice/telemetry/trace"
	"sluice/telemetry/usage"
	"sluice/tenant/plan"
	"sluice/tenant/store"
)

// loggedRequest has the fields of a line of the access log that self-service reads.
type loggedRequest struct {
	Time       time.Time `json:"time"`
	ID         string    `json:"request_id"`
	Method     string    `json:"method"`
	Host       string    `json:"host"`
	Path       string    `json:"path"`
	Operation  string    `json:"operation"`
	Status     int       `json:"status"`
	DurationMS float64   `json:"duration_ms"`
	Address    string    `json:"client_ip"`
	Subject    string    `json:"subject"`
	Key        string    `json:"key_id"`

	Tenant  string `json:"tenant"`
	Route   string `json:"route"`
	Origin  string `json:"origin"`
	Outcome string `json:"outcome"`
	Limit   string `json:"limit"`
	Maker   string `json:"limit_key"`
	Cost    int64  `json:"cost"`
	Cause   string `json:"error"` // never shown

	LimitSize float64 `json:"limit_size"`
}

func (l *loggedRequest) byBurst() bool { return l.Cause == telemetry.BurstRefused }

// limitName returns the name of the rate limit that decided on the request, without a suffix for credits or overage.
func (l *loggedRequest) limitName() string {
	return strings.TrimSuffix(strings.TrimSuffix(l.Limit, "-"+usage.Credits), "-"+usage.Overage)
}

// ownLines selects the lines of one customer: those of its tenant since that was last deleted.
type ownLines struct {
	*api.Call
	deleted time.Time
	limits  func() []usageapi.Usage // of the tenant, as they are now
	side    []plan.Limit            // of its tier
	nodes   func() []logapi.Node
	explain logapi.Explain
}

// withOwnLines returns a handler that passes on the caller's lines.
func (s *Handler) withOwnLines(h func(ownLines) error) api.Handler {
	return func(c *api.Call) error {
		deleted, err := s.lastDeletion(c)
		if err != nil {
			return err
		}
		limits := sync.OnceValue(func() []usageapi.Usage { return s.ownUsage(c) })
		return h(ownLines{c, deleted, limits, s.ownPlan(c).SideLimits(), s.deps.LogNodes, s.deps.Explain})
	}
}

// ownLine reads a line, and reports whether its request is the customer's.
func (c ownLines) ownLine(text []byte) (line loggedRequest, own bool) {
	err := json.Unmarshal(text, &line)
	return line, err == nil && line.Tenant == c.Customer.Tenant() && line.Time.After(c.deleted)
}

// ownRequest is a request with what happened to it.
type ownRequest struct {
	ID         string    `json:"id"`
	Time       time.Time `json:"time"`
	Method     string    `json:"method"`
	Host       string    `json:"host"`
	Path       string    `json:"path"`
	Operation  string    `json:"operation,omitempty"`
	Status     int       `json:"status"`
	DurationMS float64   `json:"duration_ms"`
	Address    string    `json:"address"`
	Subject    string    `json:"subject,omitempty"`
	Key        string    `json:"key,omitempty"`
	Limit      string    `json:"limit,omitempty"`
	RetryAt    time.Time `json:"retry_at,omitzero"`
	advice
}

// ownRequestOf returns the customer's view of a request. limits are the rate limit decisions from the request's trace,
// if a node still has it.
func (c ownLines) ownRequestOf(line *loggedRequest, limits []trace.Limit) ownRequest {
	r := ownRequest{
		ID: line.ID, Time: line.Time, Method: line.Method, Host: line.Host, Path: line.Path, Status: line.Status,
		DurationMS: line.DurationMS, Address: line.Address, Subject: line.Subject, Key: line.Key,
		Operation: line.Operation, advice: adviceFor(line),
	}
	if line.Origin != quotaExceeded {
		return r
	}
	r.Limit = line.Limit
	var decided *trace.Limit
	for i := range limits {
		if limits[i].Refused && limits[i].InHeaders {
			decided = &limits[i]
			r.RetryAt = line.Time.Add(time.Duration(decided.Wait * float64(time.Second))).Round(time.Second)
		}
	}
	var today limitToday
	if !line.byBurst() {
		today = todayOf(line, c.limits())
	}
	today.perUser = slices.ContainsFunc(c.side, func(l plan.Limit) bool { return l.Name == line.Limit && l.IsPerUser() })
	switch {
	case today.hasRoom || today.prepaid:
		r.RetryAt = time.Time{}
	case !today.renews.IsZero() && r.RetryAt.Before(time.Now()): // it has been used up again since
		r.RetryAt = today.renews.Round(time.Second)
	}
	r.advice = adviceForLimit(line, decided, today, c.Customer.KeyID == "")
	return r
}

// ownExpiredKey returns the customer's key whose expiry has rejected a request, or nil. Such a request has no tenant.
func (c ownLines) ownExpiredKey(line *loggedRequest) *store.Key {
	if line.Tenant != "" || line.Key == "" || line.Status != http.StatusUnauthorized || !line.Time.After(c.deleted) {
		return nil
	}
	k, err := api.Load[store.Key](c.Call, store.KindKey, line.Key)
	if err != nil || k.Tenant != c.Customer.Tenant() {
		return nil
	}
	return &k
}

type ownRequests struct {
	Items    []ownRequest `json:"items"`
	Complete bool         `json:"complete"`
	More     bool         `json:"more,omitempty"`
}

// Bounds of the list of a tenant's requests.
const (
	defaultOwnRequests = 20
	maxOwnRequests     = 200
	ownRequestsSince   = "7d"
)

// listOwnRequests lists the tenant's rejected and failed requests. It has no pagination, because a log cursor would
// reveal the names of the nodes.
func listOwnRequests(c ownLines) error {
	var faults api.Faults
	most := faults.WholeNumber(c.R.URL.Query(), "limit", defaultOwnRequests, 1, maxOwnRequests)
	conditions := url.Values{"status": {">=400"}, "since": {ownRequestsSince}, "until": {c.Query("until")}}
	_, wrongTime := logapi.ParseQuery(conditions, time.Now(), nil)
	if err := append(faults, wrongTime...).Err(); err != nil {
		return err
	}
	page, err := c.searchOwnLines(conditions, most, func(line *loggedRequest) bool {
		return line.Route != conf.SelfServiceRoute
	})
	if err != nil {
		return err
	}
	requests := ownRequests{Items: []ownRequest{}, Complete: len(page.Missing) == 0 && !page.Sample}
	requests.More = page.Next != ""
	for _, text := range page.Items {
		line, _ := c.ownLine(text)
		requests.Items = append(requests.Items, c.ownRequestOf(&line, nil))
	}
	return c.OK(requests)
}

// searchOwnLines returns the tenant's newest lines of the access logs that meet the conditions and are wanted.
func (c ownLines) searchOwnLines(
	conditions url.Values, most int, wanted func(*loggedRequest) bool,
) (*logapi.Page, error) {
	conditions.Set("tenant", c.Customer.Tenant())
	conditions.Set("memory", "true")
	q := logapi.Query{Log: "access", Conditions: conditions, Matches: func(text []byte) bool {
		line, own := c.ownLine(text)
		return own && wanted(&line)
	}}
	return logapi.SearchNodes(c.R.Context(), c.nodes(), q, most, "")
}

func explainOwnRequest(c ownLines) error {
	id := c.Path("id")
	unknown := api.Absent("You have no request with this id. It may be too old, or its credential was not accepted.")
	if !telemetry.ValidRequestID(id) {
		return unknown
	}
	x, _, err := c.explain(c.R.Context(), id, time.Time{})
	if err != nil || x == nil {
		return cmp.Or(err, error(unknown))
	}
	line, own := c.ownLine(x.Request)
	if own {
		return c.OK(c.ownRequestOf(&line, x.Limits))
	}
	if k := c.ownExpiredKey(&line); k != nil {
		r := c.ownRequestOf(&line, nil)
		r.advice = adviceForExpiredKey(k, time.Now())
		return c.OK(r)
	}
	// Clients can choose ids, so another tenant may have used this one, too.
	page, err := c.searchOwnLines(url.Values{"request_id": {id}}, 1, func(*loggedRequest) bool { return true })
	if err != nil || len(page.Items) == 0 {
		return cmp.Or(err, error(unknown))
	}
	line, _ = c.ownLine(page.Items[0])
	return c.OK(c.ownRequestOf(&line, nil))
}

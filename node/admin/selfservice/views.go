package selfservice

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"sluice/conf"
	steps "sluice/internal/decimal"
	"sluice/node/admin/api"
	"sluice/node/admin/keyapi"
	"sluice/node/admin/usageapi"
	"sluice/telemetry/usage"
	"sluice/tenant/account"
	"sluice/tenant/auth"
	"sluice/tenant/plan"
	"sluice/tenant/store"
)

// shownToCustomers returns what customers see of a response. It copies member by member, so that one which the admin
// API gains does not reach them unnoticed.
func shownToCustomers(value any) any {
	switch v := value.(type) {
	case ownAccount, ownBalance, ownLimits, ownRequests, ownRequest:
		return v
	case keyapi.Key:
		return ownKeyOf(v)
	case *api.List[keyapi.Key]:
		return convertList(*v, ownKeyOf)
	case store.DomainReport:
		return ownDomainOf(v)
	case api.List[store.DomainReport]:
		return convertList(v, ownDomainOf)
	case *usage.Report:
		return ownUsageOf(v)
	}
	panic(fmt.Sprintf("BUG: nothing says what customers may see of a %T", value))
}

func convertList[From, To any](page api.List[From], convert func(From) To) api.List[To] {
	out := api.List[To]{Items: make([]To, len(page.Items)), Next: page.Next}
	for i, item := range page.Items {
		out.Items[i] = convert(item)
	}
	return out
}

// ownAccount says who the caller is, and what the platform offers them.
type ownAccount struct {
	Tenant      string    `json:"tenant"`
	Name        string    `json:"name,omitempty"`
	Plan        string    `json:"plan"`
	Subject     string    `json:"subject"`
	Permissions []string  `json:"permissions"`
	Usage       bool      `json:"usage"`
	Keys        *offer    `json:"keys,omitempty"`
	Domains     *offer    `json:"domains,omitempty"`
	Platform    *platform `json:"platform,omitempty"`
	LogoutURL   string    `json:"logout_url,omitempty"`
}

// offer says how many API keys or domains a tenant may have, and whether the caller may manage them.
type offer struct {
	Max       int    `json:"max"`
	MayManage bool   `json:"may_manage"`
	Header    string `json:"header,omitempty"` // that carries an API key
}

// platform is the branding of the self-service page.
type platform struct {
	Name    string `json:"name"`
	LogoURL string `json:"logo_url,omitempty"`
	Color   string `json:"color,omitempty"`
}

func (s *Handler) showAccount(c *api.Call) error {
	id, settings := c.Customer.Identity, c.Customer.Settings
	facts := s.deps.Facts(id.Tenant, id.Tier)
	own := ownAccount{
		Tenant: id.Tenant, Name: cmp.Or(id.TenantName, facts.TokenName), Plan: facts.Tier, Subject: id.Subject,
		Permissions: api.NotNil(id.Permissions), Usage: s.deps.Usage.Reports != nil, LogoutURL: c.Customer.LogoutURL,
	}
	if keys := s.deps.InForce().Auth.APIKeys; keys != nil {
		own.Keys = &offer{Max: settings.Keys.Max, MayManage: s.checkCustomer(c, needsKeys) == nil, Header: keys.Header}
	}
	if settings.Domains != nil {
		own.Domains = &offer{Max: settings.Domains.Max, MayManage: s.checkCustomer(c, needsDomains) == nil}
	}
	if page := settings.Page; page != nil {
		own.Platform = &platform{Name: page.Name, Color: page.Color}
		if page.Logo != "" {
			own.Platform.LogoURL = settings.Path + "/logo"
		}
	}
	return c.OK(own)
}

type ownLimits struct {
	Plan  string     `json:"plan"`
	Items []ownLimit `json:"items"`

	UserLimits []ownUserLimit `json:"user_limits,omitempty"`
}

// ownUserLimit is a limit that each user and each API key of the tenant has.
type ownUserLimit struct {
	Name  string  `json:"name"`
	Unit  string  `json:"unit"`
	Limit float64 `json:"limit"`
	Per   string  `json:"per"`
}

// ownPlan returns everything from which the limits of the customer's tenant are resolved.
func (s *Handler) ownPlan(c *api.Call) plan.Input {
	return s.deps.Usage.Plan(c.Customer.Tenant(), s.deps.Usage.CustomersTier(c.Customer))
}

// ownLimit is a [usageapi.Usage] in whole units.
type ownLimit struct {
	Name       string    `json:"name"`
	Unit       string    `json:"unit"`
	Limit      float64   `json:"limit"`
	Used       float64   `json:"used"`
	Remaining  float64   `json:"remaining"`
	Per        string    `json:"per,omitempty"`
	Reset      time.Time `json:"reset,omitzero"`
	Routes     []string  `json:"routes,omitempty"`
	Concurrent int64     `json:"concurrent,omitempty"`
	Reserve    string    `json:"reserve,omitempty"`
	Of         string    `json:"of,omitempty"`
	Expires    time.Time `json:"expires,omitzero"`
}

// requestsUnit is the unit of a limit that counts no cost.
const requestsUnit = "requests"

// ownUsage returns the state of the limits of the customer's tenant.
func (s *Handler) ownUsage(c *api.Call) []usageapi.Usage {
	return s.deps.Usage.Limits(c.R.Context(), c.Customer.Tenant(), s.deps.Usage.CustomersTier(c.Customer))
}

// shownRoutes returns the routes of a rate limit that are visible to the customer, and whether the limit itself is.
func shownRoutes(c *api.Call, limit string, all []string) (routes []string, shown bool) {
	isHidden := func(route string) bool { return route == conf.SelfServiceRoute || !c.Customer.HasRoute(route) }
	if route, ofRoute := strings.CutPrefix(limit, plan.RoutePrefix); ofRoute && isHidden(route) {
		return nil, false
	}
	routes = slices.DeleteFunc(slices.Clone(all), isHidden)
	return routes, len(all) == 0 || len(routes) > 0
}

func (s *Handler) showOwnLimits(c *api.Call) error {
	id := c.Customer.Identity
	facts := s.deps.Facts(id.Tenant, id.Tier)
	limits := ownLimits{Plan: facts.Tier, Items: []ownLimit{}}
	for _, u := range usageapi.WithBalances(s.ownUsage(c)) {
		routes, shown := shownRoutes(c, cmp.Or(u.Of, u.Policy), u.Routes)
		if !shown {
			continue
		}
		limit := ownLimit{
			Name: u.Policy, Unit: cmp.Or(u.Unit, requestsUnit), Routes: routes, Concurrent: u.Concurrent,
			Limit: steps.Float(u.Limit, u.Decimals), Used: steps.Float(u.Used, u.Decimals),
			Remaining: steps.Float(u.Remaining, u.Decimals), Reset: u.Reset,
			Reserve: u.Reserve, Of: u.Of, Expires: u.Expires,
		}
		if u.Credit == "" { // a credit does not renew, so it has no period
			limit.Per = cmp.Or(u.Per, u.Window.String())
		}
		limits.Items = append(limits.Items, limit)
	}
	for _, l := range s.ownPlan(c).UserLimits() {
		limits.UserLimits = append(limits.UserLimits, ownUserLimit{
			Name: l.Name, Unit: cmp.Or(l.Unit.Name, requestsUnit),
			Limit: plan.Size(l.Present), Per: plan.Window(l.Present).String(),
		})
	}
	return c.OK(limits)
}

// ownBalance is a [usageapi.Ledger] without what operators have written.
type ownBalance struct {
	Balances []account.Balance `json:"balances"`
	Items    []ownEntry        `json:"items"`
	Next     string            `json:"next,omitempty"`
}

type ownEntry struct {
	Kind   string    `json:"kind"`
	At     time.Time `json:"at"`
	Amount *float64  `json:"amount,omitempty"`
	Unit   string    `json:"unit,omitempty"`
	Until  time.Time `json:"until,omitzero"`
}

func (s *Handler) showOwnBalance(c *api.Call) error {
	deleted, err := s.lastDeletion(c)
	if err != nil {
		return err
	}
	sinceDeletion := func(e *account.Entry) bool { return cmp.Or(e.GrantedAt, e.At).After(deleted) }
	ledger, err := s.deps.Usage.Ledger(c, c.Customer.Tenant(), sinceDeletion)
	if err != nil {
		return err
	}
	own := ownBalance{Balances: []account.Balance{}, Items: []ownEntry{}, Next: ledger.Next}
	for _, b := range ledger.Balances {
		shown := account.Balance{Amount: b.Amount, Unit: b.Unit, Expiring: b.Expiring, Expires: b.Expires}
		if routes, usable := shownRoutes(c, b.Limit, b.Routes); usable { // otherwise only the amount is shown
			shown.Limit = b.Limit
			shown.Routes = routes
		}
		own.Balances = append(own.Balances, shown)
	}
	for _, e := range ledger.Items {
		own.Items = append(own.Items, ownEntry{Kind: e.Kind, At: e.At, Amount: e.Amount, Unit: e.Unit, Until: e.Until})
	}
	return c.OK(own)
}

// ownUsage is a usage report without its notes, which name nodes.
type ownUsage struct {
	From        time.Time   `json:"from"`
	To          time.Time   `json:"to"`
	TimeZone    string      `json:"time_zone"`
	By          []string    `json:"by"`
	Rows        []usage.Row `json:"rows"`
	Total       usage.Sums  `json:"total"`
	ClosedUntil time.Time   `json:"closed_until,omitzero"`
	Complete    bool        `json:"complete"`
}

func ownUsageOf(r *usage.Report) ownUsage {
	harmless := []string{usage.NoteEstimated, usage.NoteRounded, usage.NoteUnsent, usage.NoteSentLate}
	saysIncomplete := func(n usage.Note) bool { return !slices.Contains(harmless, n.Kind) }
	return ownUsage{
		From: r.From, To: r.To, TimeZone: r.TimeZone, By: r.By, Rows: r.Rows, Total: r.Total,
		ClosedUntil: r.ClosedUntil, Complete: !slices.ContainsFunc(r.Notes, saysIncomplete),
	}
}

func (s *Handler) showOwnUsage(c *api.Call) error {
	if s.deps.Usage.Reports == nil {
		return api.Conflict("This platform does not count usage.")
	}
	if !slices.Contains([]string{"", "json", "csv"}, c.Query("format")) { // others show names and ids set by operators
		return api.BadParameter("format", "is neither json nor csv")
	}
	deleted, err := s.lastDeletion(c)
	if err != nil {
		return err
	}
	given := c.R.URL.Query()
	if !deleted.IsZero() {
		given.Set(usage.OnlyAfter, strconv.FormatInt(deleted.Unix(), 10))
	}
	namesRange := func(parameter string) bool { return given.Get(parameter) != "" }
	if !slices.ContainsFunc([]string{"period", "month", "from", "to", "time_zone"}, namesRange) {
		begins, ends := s.deps.Usage.Period(c.Customer.Tenant(), s.deps.Usage.CustomersTier(c.Customer), time.Now())
		given.Set("from", begins.Format(time.RFC3339))
		given.Set("time_zone", ends.Location().String())
	}
	c.R.URL.RawQuery = given.Encode()
	return ofOwnTenant(s.deps.Usage.ServeReport)(c)
}

// ownKey is a key without what operators have noted about it.
type ownKey struct {
	ID            string         `json:"id"`
	Revision      int64          `json:"revision"`
	Name          string         `json:"name"`
	State         string         `json:"state,omitempty"`
	StateReason   string         `json:"state_reason,omitempty"`
	Permissions   []string       `json:"permissions"`
	Routes        []string       `json:"routes,omitempty"`
	Addresses     []netip.Prefix `json:"addresses,omitempty"`
	Limit         *ownKeyLimit   `json:"limit,omitempty"`
	Expires       time.Time      `json:"expires,omitzero"`
	PreviousUntil time.Time      `json:"previous_until,omitzero"`
	CreatedAt     time.Time      `json:"created_at,omitzero"`
	CreatedBy     string         `json:"created_by,omitempty"`
	RotatedBy     string         `json:"rotated_by,omitempty"`
	MadeKeys      []string       `json:"made_keys,omitempty"`
	RevokedKeys   []string       `json:"revoked_keys,omitempty"`
	LastUsed      time.Time      `json:"last_used,omitzero"`
	Text          string         `json:"key,omitempty"`
}

// ownKeyLimit is the part of a key's limit that customers see and set.
type ownKeyLimit struct {
	Requests int64       `json:"requests"`
	Per      conf.Period `json:"per,omitempty"`
}

func ownKeyOf(k keyapi.Key) ownKey {
	out := ownKey{
		ID: k.ID, Name: k.Name, Permissions: api.NotNil(k.Permissions), Routes: k.Routes, Addresses: k.Addresses,
		Expires: k.Expires, CreatedAt: k.CreatedAt, LastUsed: k.LastUsed, Text: k.Text, Revision: k.Revision,
		State: k.State, StateReason: k.StateReason, MadeKeys: k.MadeKeys, RevokedKeys: k.RevokedKeys,
	}
	if len(k.RotatedBy) > 0 {
		out.RotatedBy = cmp.Or(k.Holder().Subject, k.Tenant)
	}
	if k.Limit != nil {
		out.Limit = &ownKeyLimit{Requests: k.Limit.Requests, Per: plan.Window(*k.Limit)}
	}
	if k.Rotated != nil {
		out.PreviousUntil = k.Rotated.Until
	}
	switch {
	case k.Maker == nil:
	case k.Maker.Key != "":
		out.CreatedBy = auth.KeySubjectPrefix + k.Maker.Key
	default:
		out.CreatedBy = cmp.Or(k.Maker.Subject, k.Tenant)
	}
	return out
}

// ownDomain is a domain without the details for operators.
type ownDomain struct {
	Name    string            `json:"name"`
	Unicode string            `json:"unicode,omitempty"`
	Status  string            `json:"status"`
	Message string            `json:"message"`
	Records []store.DNSRecord `json:"records"`

	ClaimExpires time.Time `json:"claim_expires,omitzero"`
}

func ownDomainOf(d store.DomainReport) ownDomain {
	return ownDomain{
		Name: d.Name, Unicode: d.Unicode, Status: d.Status, Message: d.Message, Records: api.NotNil(d.Records),
		ClaimExpires: d.ClaimExpires,
	}
}

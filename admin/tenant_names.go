package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"sluice/auth"
	"sluice/conf"
	"sluice/login/session"
	"sluice/store"
)

// Sluice has no register of tenants: an issuer can name a new one at any time. A tenant is known when it has settings,
// a key, a domain or a session, or has sent a request.

// unknownTenant says what a call does with a text that is neither the id nor the name of a known tenant.
type unknownTenant uint8

const (
	refuseUnknown unknownTenant = iota // the call would have no effect, and say that it has
	refuseTypos                        // it is the id of a new tenant, unless it looks like a mistyped known one
	acceptUnknown
)

// NoticeHeader has a sentence for the operator about a call that has succeeded.
const NoticeHeader = "X-Sluice-Notice"

// CreateHint ends the error for an unknown tenant, if the call takes the parameter create.
const CreateHint = "If this is the id of a new tenant, add --create (in the API: ?create=true)."

// lookupTimeout limits each search for a tenant outside this node's memory. Bans and bypasses must not wait long for a
// database that is down.
const lookupTimeout = time.Second

// unresolved says why a text names no tenant, or several.
type unresolved struct {
	detail    string
	ambiguous bool
}

// tenantID returns the id of the tenant that text names. An id wins over a name, and an operator's name over a token's.
func (c *call) tenantID(text string, unknown unknownTenant) (string, *unresolved) {
	if text == "" || c.takesIDs() || c.s.deps.Tenancy.KnownHere(text) {
		return text, nil
	}
	stored, named, err := c.findInDatabase(text)
	if stored {
		return text, nil
	}
	known := c.s.deps.Tenancy.Known()
	if slices.ContainsFunc(known, func(t KnownTenant) bool { return t.ID == text }) {
		return text, nil
	}
	if len(named) == 0 {
		named = tenantsNamed(known, text)
	}
	var nearest []nearTenant
	if len(named) == 0 && unknown != acceptUnknown {
		nearest = nearestTenants(known, text)
	}
	mistyped := slices.ContainsFunc(nearest, func(t nearTenant) bool { return t.typo })
	// Without the database, nobody can tell that a tenant is unknown. Handlers refuse what can be no id.
	inDoubt := err != nil || (!auth.ValidTenant(text) && len(nearest) == 0)
	passes := unknown != refuseUnknown || inDoubt
	switch {
	case len(named) == 0 && !mistyped && passes:
		c.newTenant = text
		return text, nil
	case c.knownElsewhere(text):
		return text, nil
	case len(named) == 1:
		return named[0], nil
	case len(named) > 1:
		slices.Sort(named)
		ids := strings.Join(named[:min(len(named), maxNearest)], ", ")
		detail := fmt.Sprintf("%d tenants have the name %q; give the id: %s.", len(named), text, ids)
		return "", &unresolved{detail: detail, ambiguous: true}
	case c.inAccessLogs(text):
		return text, nil
	}
	detail := noSuchTenant(text, nearest)
	if openAPI().byPattern[c.pattern].createsTenants() {
		detail += " " + CreateHint
	}
	return "", &unresolved{detail: detail}
}

// takesIDs reports whether the caller says that the tenant may be new.
func (c *call) takesIDs() bool {
	onlyCreates := c.pattern == "PUT /api/v1/tenants/{id}" && c.mustNotExist()
	return onlyCreates || isTrue(c.query("create"))
}

// findInDatabase reports whether text is the tenant of some object. Otherwise it returns the tenants to which operators
// have given that name. The database has a change before the memory of the nodes does.
func (c *call) findInDatabase(text string) (stored bool, named []string, err error) {
	db := c.s.deps.Store
	if !db.Configured() {
		return false, nil, nil
	}
	ctx, cancel := context.WithTimeout(c.r.Context(), lookupTimeout)
	defer cancel()
	if _, err := db.Get(ctx, store.KindTenant, text); !errors.Is(err, store.ErrAbsent) {
		return err == nil, nil, err
	}
	for _, kind := range []string{store.KindKey, store.KindDomain} {
		owned, err := db.List(ctx, store.Query{Kind: kind, Tenant: text, Limit: 1})
		if err != nil {
			return false, nil, err
		}
		if len(owned) > 0 && ownerOf(owned[0]) == text {
			return true, nil, nil
		}
	}
	q := store.Query{Kind: store.KindTenant, Words: append(plainWords(strings.ToLower(text)), `"name":`), Limit: maxPage}
	for {
		page, err := db.List(ctx, q)
		for _, o := range page {
			if t, err := store.Parse[store.Tenant](o); err == nil && strings.EqualFold(t.Name, text) {
				named = append(named, o.ID)
			}
			q.AfterID = o.ID
		}
		if len(page) < q.Limit {
			return false, named, err
		}
	}
}

// ownerOf returns the tenant of a key or a domain.
func ownerOf(o store.Object) string {
	d, _ := store.Parse[store.Domain](o) // what cannot be read belongs to nobody
	return d.Tenant
}

// tenantsNamed returns the ids of the tenants that have this name, in any case.
func tenantsNamed(known []KnownTenant, name string) (ids []string) {
	for _, t := range known {
		if strings.EqualFold(t.Name, name) || strings.EqualFold(t.TokenName, name) {
			ids = append(ids, t.ID)
		}
	}
	return ids
}

// knownElsewhere reports whether a tenant has a session, or has sent requests to another node or before a restart.
func (c *call) knownElsewhere(id string) bool {
	if !auth.ValidTenant(id) {
		return false
	}
	deps := &c.s.deps
	if len(deps.Sessions.Store.List(func(r *session.Record) bool { return r.Tenant == id })) > 0 {
		return true
	}
	ctx, cancel := context.WithTimeout(c.r.Context(), 2*lookupTimeout)
	defer cancel()
	if deps.Tenancy.KnownInCluster(ctx, id) {
		return true
	}
	if deps.Usage == nil {
		return false
	}
	lastYear := time.Now().AddDate(-1, 0, 0).Format(time.DateOnly)
	report, err := deps.Usage(ctx, url.Values{"tenant": {id}, "by": {"tenant"}, "from": {lastYear}})
	return err == nil && len(report.Rows) > 0
}

// inAccessLogs reports whether a short search finds a request of the tenant.
func (c *call) inAccessLogs(id string) bool {
	ctx, cancel := context.WithTimeout(c.r.Context(), lookupTimeout)
	defer cancel()
	q := LogQuery{Log: "access", Conditions: url.Values{"tenant": {id}, "limit": {"1"}}}
	page, _ := SearchNodes(ctx, c.s.deps.LogNodes(), q, 1, "") // a partial result is good enough
	return page != nil && len(page.Items) > 0
}

// nearTenant is a tenant whose id or name is similar to a text.
type nearTenant struct {
	KnownTenant
	distance int
	typo     bool // so similar that the text is probably a mistake
}

// maxNearest is how many tenants an error names.
const maxNearest = 5

// nearestTenants returns the tenants that text may stand for, the most probable first.
func nearestTenants(known []KnownTenant, text string) (nearest []nearTenant) {
	if len(text) > maxDetailBytes {
		return nil
	}
	tooFar := 2 + min(len(text)/5, 2)
	lower, series := strings.ToLower(text), seriesOf(text)
	for _, t := range known {
		near := nearTenant{KnownTenant: t, distance: tooFar + 1}
		for i, word := range []string{t.ID, t.Name, t.TokenName} {
			if word == "" {
				continue
			}
			distance := conf.Distance(text, word, tooFar)
			if distance < tooFar || (len(text) >= 3 && containsFold(word, lower)) {
				near.distance = min(near.distance, distance)
			}
			isName := i > 0
			similar := distance == 0 || (distance == 1 && len(text) >= 4) || (distance == 2 && isName && len(text) >= 8)
			near.typo = near.typo || (similar && (distance == 0 || seriesOf(word) != series))
		}
		if near.distance <= tooFar {
			nearest = append(nearest, near)
		}
	}
	slices.SortFunc(nearest, func(a, b nearTenant) int {
		return cmp.Or(cmp.Compare(a.distance, b.distance), cmp.Compare(a.ID, b.ID))
	})
	return nearest
}

// serial matches what tells the tenants of a series apart: customer-7, team-b.
var serial = regexp.MustCompile(`[-_ .]?\d+|[-_ .][a-z]$`)

// seriesOf returns what the tenants of a series have in common. A new one among them is no typing error.
func seriesOf(name string) string { return serial.ReplaceAllString(strings.ToLower(name), "") }

// noSuchTenant returns the sentence about an unknown tenant.
func noSuchTenant(text string, nearest []nearTenant) string {
	var names []string
	for _, t := range nearest[:min(len(nearest), maxNearest)] {
		if name := cmp.Or(t.Name, t.TokenName); name != "" {
			names = append(names, fmt.Sprintf("%.40q (%s)", name, t.ID))
		} else {
			names = append(names, t.ID)
		}
	}
	if len(names) == 0 {
		return fmt.Sprintf("There is no tenant %.128q; sluice tenant list --all shows those that are known.", text)
	}
	return fmt.Sprintf("There is no tenant %.128q; did you mean %s?", text, strings.Join(names, " or "))
}

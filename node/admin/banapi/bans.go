package banapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"sluice/conf"
	"sluice/node/admin/api"
	"sluice/node/admin/logapi"
	"sluice/waf/bans"
)

// Group has the dependencies of the handlers. They must be safe for concurrent use.
type Group struct {
	Bans          *bans.Registry
	Cluster       Cluster
	FileBans      func() []*bans.Entry                           // the bans of the current configuration
	Save          func() error                                   // writes the replicated entries to disk
	KeysReachedBy func(*api.Call, bans.Target) ([]string, error) // see keyapi.Group.ReachedBy
	InForce       func() *conf.Document
	LogNodes      func() []logapi.Node
	Exemption     bans.Exemption

	changing sync.Mutex // makes the check of a precondition and the change one step, on this node
}

// AddRoutes implements [api.Group].
func (g *Group) AddRoutes(r api.Router) {
	r.Viewer("GET /api/v1/bans", g.listBans)
	r.Operator("POST /api/v1/bans", g.add("ban", bans.Banned))
	r.Viewer("GET /api/v1/bans/{target}", g.showBan("ban", bans.Banned, bans.Detected))
	r.Viewer("GET /api/v1/bans:preview", g.previewBan)
	r.Viewer("GET /api/v1/tenants/{id}/bans", api.WithTenant(g.tenantBans))
	r.Viewer("GET /api/v1/suspects", g.listSuspects)
	r.Operator("POST /api/v1/bans:lift", api.WithBody(g.liftBans))
	r.Operator("DELETE /api/v1/bans/{target}", g.remove("ban", bans.Banned, bans.Detected, bans.RecentlyBanned))
	r.Viewer("GET /api/v1/allowances", g.listAllowances)
	r.Viewer("GET /api/v1/allowances/{target}", g.showBan("allowance", bans.Allowed))
	r.Operator("POST /api/v1/allowances", g.add("allowance", bans.Allowed))
	r.Operator("DELETE /api/v1/allowances/{target}", g.remove("allowance", bans.Allowed))
}

// Cluster asks all nodes about bans. All methods are safe for concurrent use.
type Cluster interface {
	Hits(context.Context) map[string]uint64 // by target, on all nodes that respond
	NodesWith(context.Context, bans.List, bans.Target) Nodes
	Suspects(context.Context) (items []Suspect, missing []string) // of all nodes that respond
}

// Ban is a ban or an allowance (an allowlist entry) in the API. An allowance that is tied to a ban is an exception.
type Ban struct {
	Target  string    `json:"target"`
	Kind    bans.Kind `json:"kind"`
	Action  string    `json:"action,omitempty"`
	Reason  string    `json:"reason"`
	By      string    `json:"by,omitempty"`
	Source  string    `json:"source"` // operator, detector or file
	Since   time.Time `json:"since,omitzero"`
	Until   time.Time `json:"until"`
	Strikes int       `json:"strikes,omitempty"`
	Bans    []string  `json:"bans,omitempty"`   // of an exception: the targets of its bans
	Except  []string  `json:"except,omitempty"` // of a ban: the targets of its exceptions
	Keys    []string  `json:"keys,omitempty"`   // API keys that a new ban also blocks; only in its response
	Hits    uint64    `json:"hits"`             // on all nodes; for a ban of the configuration only on this one

	Revision int64  `json:"revision,omitempty"`  // see revisionOf
	ExemptBy string `json:"exempt_by,omitempty"` // of a ban that rejects nobody: see [bans.Exemption]
	Before   *Ban   `json:"before,omitempty"`    // see [Group.current]; only in the response to a new entry
}

func banOf(e *bans.Entry) Ban {
	b := Ban{
		Target: e.Target.String(), Kind: e.KindOn(e.List), Action: e.Action.String(), Reason: e.Reason, By: e.By,
		Source: e.List.Source(),
		Since:  e.Since, Until: e.Until, Strikes: e.Strikes, Bans: e.Bans, Hits: e.Count(), Revision: revisionOf(e),
	}
	if e.List == bans.Allowed {
		b.Action = ""
	}
	return b
}

// withExemption is banOf for a response, which also says whether a ban has no effect.
func (g *Group) withExemption(e *bans.Entry) Ban {
	b := banOf(e)
	if e.List != bans.Allowed {
		b.ExemptBy = g.Exemption.Of(e.Target)
	}
	return b
}

func (g *Group) listBans(c *api.Call) error {
	b := g.Bans
	return g.listEntries(c, slices.Concat(b.Entries(bans.Banned), b.Entries(bans.Detected), g.FileBans()))
}

func (g *Group) listAllowances(c *api.Call) error {
	return g.listEntries(c, g.Bans.Entries(bans.Allowed))
}

func (g *Group) listEntries(c *api.Call, entries []*bans.Entry) error {
	p, err := c.Page("target", "until", "since", "hits")
	if err != nil {
		return err
	}
	kind, source := c.Query("kind"), c.Query("source")
	if _, err := bans.ParseKind(kind); kind != "" && err != nil {
		return api.BadParameter("kind", err.Error()+".")
	}
	items := make([]Ban, 0, len(entries))
	now, hits := time.Now(), g.Cluster.Hits(c.R.Context())
	exceptions := g.exceptions()
	onlyNetworks := api.IsTrue(c.Query("networks"))
	for _, e := range entries {
		isWanted := (kind == "" || e.KindOn(e.List).String() == kind) && (source == "" || e.List.Source() == source)
		if !isWanted || !e.Until.After(now) || (onlyNetworks && !e.IsNetwork()) {
			continue
		}
		b := g.withExemption(e)
		if e.List != bans.Allowed {
			b.Except = exceptions[b.Target]
		}
		b.Hits = max(b.Hits, hits[b.Target])
		items = append(items, b)
	}
	return c.OK(api.Paginate(items, p, func(b Ban) []string {
		var key string
		switch p.Sort {
		case "until":
			key = api.Sortable(b.Until)
		case "since":
			key = api.Sortable(b.Since)
		case "hits":
			key = strconv.FormatUint(1<<63+b.Hits, 16) // of fixed width, so that it sorts as text
		}
		return []string{cmp.Or(key, b.Target), b.Target, b.Source}
	}))
}

type banBody struct {
	Target, Action, Reason, For, Ban string
	Except                           []string
	Until                            *time.Time
}

// add writes an entry to a list on every node, and replaces an existing entry of the target.
func (g *Group) add(kind string, l bans.List) api.Handler {
	return api.WithBody(func(c *api.Call, body banBody) error {
		e, written, err := g.addEntry(c, kind, l, &body)
		if err != nil {
			return err
		}
		if l == bans.Banned {
			g.addReachedKeys(c, &written, &e)
		}
		if l == bans.Banned && e.Target.IsEverybody() {
			c.Warn("A ban of " + e.Target.String() + " rejects all addresses, except those with a ban exception.")
		}
		if c.DryRun {
			return c.OK(written)
		}
		var before any
		if written.Before != nil && written.Before.Source == l.Source() {
			before = written.Before
		}
		after := written
		after.Before = nil
		c.RecordChange(kind, e.Target.String(), before, after)
		return c.Respond(http.StatusCreated, written)
	})
}

// addEntry checks and writes the entry in a request. It also returns the entry's form in the API.
func (g *Group) addEntry(c *api.Call, kind string, l bans.List, body *banBody) (bans.Entry, Ban, error) {
	g.changing.Lock()
	defer g.changing.Unlock()
	e, exceptions, faults := g.parseBanBody(body, l, c.By.Name)
	if len(faults) > 0 {
		return e, Ban{}, api.Invalid(faults...)
	}
	c.SetSubject(kind, e.Target.String())
	was := g.current(l, e.Target)
	if err := cmp.Or(checkPreconditions(c, kind, e.Target, was), g.checkExceptionsAreNew(c, exceptions)); err != nil {
		return e, Ban{}, err
	}
	e, err := g.writeBan(e, exceptions, c.DryRun)
	if err != nil {
		return e, Ban{}, banError(err)
	}
	written := g.withExemption(&e)
	for _, x := range exceptions {
		written.Except = append(written.Except, x.Target.String())
	}
	if was != nil {
		written.Before = new(banOf(was))
	}
	return e, written, nil
}

// parseBanBody returns the ban or allowlist entry in a request, and the allowlist entries for its member "except".
func (g *Group) parseBanBody(body *banBody, l bans.List, operator string) (bans.Entry, []bans.Entry, api.Faults) {
	e := bans.Entry{Reason: body.Reason, By: operator, List: l}
	var faults api.Faults
	var ban *bans.Entry // from which e is an exception
	if body.Ban == "" {
		e.Until, faults = api.ParseEnd(body.For, body.Until, bans.MaxFor)
	} else {
		ban = g.findBan(body.Ban)
		if ban == nil {
			faults.Member("#/ban", "No ban of "+body.Ban+" is in force.")
		} else if body.For != "" || body.Until != nil {
			faults.Member("#/ban", "With a ban, give neither for nor until.")
		}
	}
	var err error
	e.Target, err = bans.ParseTarget(body.Target)
	if err == nil {
		err = e.Target.Misread()
	}
	if err != nil {
		faults.Member("#/target", api.AsSentence(err))
	}
	e.Action, err = bans.ParseAction(body.Action)
	if err != nil {
		faults.Member("#/action", api.AsSentence(err))
	}
	if ban != nil {
		e = g.exception(e, ban)
	}
	exceptions, exceptionFaults := g.newExceptions(&e, body.Except)
	return e, exceptions, append(faults, exceptionFaults...)
}

// writeBan writes an entry and its exceptions, and returns the entry as it is in force. A dry run only checks them.
func (g *Group) writeBan(e bans.Entry, exceptions []bans.Entry, dry bool) (bans.Entry, error) {
	if err := g.checkBan(e); err != nil {
		return e, err
	}
	write := g.Bans.Add
	if dry {
		write = g.Bans.Check
	}
	for _, exception := range exceptions { // first, so that the ban never applies to them
		if _, err := write(exception); err != nil {
			return e, err
		}
	}
	written, err := write(e)
	if err != nil || dry {
		return written, err
	}
	if e.List == bans.Banned {
		if err := g.followBan(written.Target, &written); err != nil {
			return written, err
		}
	}
	return written, g.saveBans()
}

// banWords maps the kinds in the audit log to the nouns that error messages use.
var banWords = map[string]string{"ban": "ban", "allowance": "ban exception"}

// banError converts an error of writeBan into an API error.
func banError(err error) *api.Error {
	if _, bad := errors.AsType[*bans.BadEntry](err); bad {
		return api.BadMember("#/target", api.AsSentence(err))
	}
	if errors.Is(err, bans.ErrFull) {
		return api.Conflict(api.AsSentence(err))
	}
	return api.Unavailable(api.AsSentence(err))
}

// remove returns a handler that removes a target from lists on every node. Removing it from bans.RecentlyBanned resets
// its strikes, which count how many times in a row the detector has banned it.
func (g *Group) remove(kind string, lists ...bans.List) api.Handler {
	return func(c *api.Call) error {
		t, err := bans.ParseTarget(c.Path("target"))
		if err != nil {
			return api.BadParameter("target", api.AsSentence(err))
		}
		c.SetSubject(kind, t.String())
		match, err := c.IfMatchOrAny()
		if err != nil {
			return err
		}
		g.changing.Lock()
		defer g.changing.Unlock()
		if match > 0 {
			return g.removeSeen(c, kind, lists, t, match)
		}
		removed, err := g.removeEntries(lists, t)
		if err != nil {
			return api.Unavailable(api.AsSentence(err))
		}
		if len(removed) == 0 {
			same := func(e *bans.Entry) bool { return e.Target == t }
			if kind == "ban" && slices.ContainsFunc(g.FileBans(), same) {
				return errInFile()
			}
			return api.NotFound(banWords[kind], t.String())
		}
		c.RecordChange(kind, t.String(), banOf(removed[len(removed)-1]), nil)
		for _, e := range removed {
			if e.List != bans.Allowed {
				err = cmp.Or(err, g.followBan(e.Target, nil))
			}
		}
		if err = cmp.Or(err, g.saveBans()); err != nil {
			return api.Unavailable(api.AsSentence(err))
		}
		return c.NoContent()
	}
}

// removeEntries removes what an operator means by t from lists. It returns the entries that were in force.
func (g *Group) removeEntries(lists []bans.List, t bans.Target) (removed []*bans.Entry, _ error) {
	for _, l := range lists {
		for _, meant := range g.Bans.Meant(l, t) {
			if was := g.Bans.Find(l, meant); was != nil && l != bans.RecentlyBanned {
				removed = append(removed, was)
			}
			if _, err := g.Bans.Remove(l, meant); err != nil {
				return nil, err
			}
		}
	}
	return removed, nil
}

// findMeant returns the first entry in force that an operator means by t on a list, or nil.
func (g *Group) findMeant(l bans.List, t bans.Target) *bans.Entry {
	for _, meant := range g.Bans.Meant(l, t) {
		if e := g.Bans.Find(l, meant); e != nil {
			return e
		}
	}
	return nil
}

type liftBody struct {
	Last, Reason string
	Revisions    []int64 // unless nil, these select the bans
}

// liftBans ends the detector's recent bans on every node, for example after a deployment that made customers
// look like attackers.
func (g *Group) liftBans(c *api.Call, body liftBody) error {
	last, err := conf.ParseDuration(body.Last)
	if err != nil || last <= 0 {
		return api.BadMember("#/last", "Say how far back, such as 15m or 2h.")
	}
	since := time.Now().Add(-last.Std())
	lifted := []Ban{}
	for _, e := range g.Bans.Entries(bans.Detected) {
		isMeant := !e.Since.Before(since.Truncate(time.Second))
		if body.Revisions != nil {
			isMeant = slices.Contains(body.Revisions, revisionOf(e))
		}
		if !isMeant {
			continue
		}
		for _, l := range []bans.List{bans.Detected, bans.RecentlyBanned} { // also resets the strikes
			if c.DryRun {
				break
			}
			if _, err := g.Bans.Remove(l, e.Target); err != nil {
				return api.Unavailable(api.AsSentence(err))
			}
		}
		lifted = append(lifted, banOf(e))
	}
	if len(lifted) > 0 && !c.DryRun {
		c.RecordChange("ban", "of the detector, last "+body.Last, lifted[:min(len(lifted), maxLiftedAudited)], nil)
		if err := g.saveBans(); err != nil {
			return api.Unavailable(api.AsSentence(err))
		}
	}
	return c.OK(map[string]any{"lifted": lifted})
}

// maxLiftedAudited limits the bans that one entry of the audit log contains.
const maxLiftedAudited = 100

// saveBans writes an operator's change to disk before it is acknowledged, so that it survives a crash or a restart. The
// detector's bans are written within a second.
func (g *Group) saveBans() error {
	if err := g.Save(); err != nil {
		return fmt.Errorf("the change is in force, but is not saved and would be lost by a restart: %w", err)
	}
	return nil
}

// checkBan returns why an entry cannot be added, or would stop no request.
func (g *Group) checkBan(e bans.Entry) error {
	_, err := g.Bans.Check(e)
	return cmp.Or(checkTarget(g.InForce(), e.Target), err)
}

// checkTarget returns why a ban of t would stop no request, or nil.
func checkTarget(doc *conf.Document, t bans.Target) error {
	switch t.Kind {
	case bans.All:
		for _, part := range t.Parts() {
			if err := checkTarget(doc, part); err != nil {
				return err
			}
		}
	case bans.Route:
		names := make([]string, len(doc.Routes))
		for i := range doc.Routes {
			names[i] = doc.Routes[i].Name
		}
		if !slices.Contains(names, t.Value) {
			return &bans.BadEntry{Message: fmt.Sprintf("no route is called %q; %s", t.Value,
				conf.DidYouMean(t.Value, "routes", names))}
		}
	case bans.Country, bans.ASN:
		if doc.WAF.Geo == nil {
			return &bans.BadEntry{Message: "the location of addresses is not known, so this ban would have " +
				"no effect: set waf.geo.database first"}
		}
	}
	return nil
}

// addReachedKeys lists the API keys that a ban also blocks, because the banned subject or key has created or rotated
// them. A ban must work without the database, so a failed lookup is only a warning.
func (g *Group) addReachedKeys(c *api.Call, b *Ban, e *bans.Entry) {
	ctx, cancel := context.WithTimeout(c.R.Context(), api.LookupTimeout)
	defer cancel()
	brief := *c
	brief.R = c.R.WithContext(ctx)
	var err error
	b.Keys, err = g.KeysReachedBy(&brief, e.Target)
	switch {
	case err != nil:
		c.Warn("The ban also reaches the API keys that its target has made. They cannot be listed at the moment.")
	case len(b.Keys) > 0:
		c.Warn("The ban also reaches these API keys, which its target has made or rotated: " + api.Listed(b.Keys) + ".")
	}
}

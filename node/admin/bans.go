package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"sluice/conf"
	"sluice/waf/bans"
)

// ClusterBans asks all nodes about bans. All methods are safe for concurrent use.
type ClusterBans interface {
	Hits(context.Context) map[string]uint64 // by target, on all nodes that respond
	NodesWith(context.Context, bans.List, bans.Target) BanNodes
	Suspects(context.Context) (items []Suspect, missing []string) // of all nodes that respond
}

// Ban is a ban or an allowlist entry in the API.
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
	Bans    []string  `json:"bans,omitempty"`   // with which an allowance ends
	Except  []string  `json:"except,omitempty"` // the allowances that end with a ban
	Keys    []string  `json:"keys,omitempty"`   // that the target has made; only in the response to a new ban
	Hits    uint64    `json:"hits"`             // on all nodes; for a ban of the configuration only on this one
}

func banOf(e *bans.Entry) Ban {
	b := Ban{
		Target: e.Target.String(), Kind: e.Kind, Action: e.Action.String(), Reason: e.Reason, By: e.By,
		Source: e.List.Source(),
		Since:  e.Since, Until: e.Until, Strikes: e.Strikes, Bans: e.Bans, Hits: e.Count(),
	}
	if e.List == bans.Allowed {
		b.Action = ""
	}
	return b
}

func (s *Server) listBans(c *call) error {
	b := s.deps.Bans
	return s.listEntries(c, slices.Concat(b.Entries(bans.Banned), b.Entries(bans.Detected), s.deps.Gateway.FileBans()))
}

func (s *Server) listAllowances(c *call) error {
	return s.listEntries(c, s.deps.Bans.Entries(bans.Allowed))
}

func (s *Server) listEntries(c *call, entries []*bans.Entry) error {
	p, err := c.page("target", "until", "since", "hits")
	if err != nil {
		return err
	}
	kind, source := c.query("kind"), c.query("source")
	if _, err := bans.ParseKind(kind); kind != "" && err != nil {
		return badParameter("kind", err.Error()+".")
	}
	items := make([]Ban, 0, len(entries))
	now, hits := time.Now(), s.deps.ClusterBans.Hits(c.r.Context())
	exceptions := s.exceptions()
	for _, e := range entries {
		b := banOf(e)
		if e.List != bans.Allowed {
			b.Except = exceptions[b.Target]
		}
		b.Hits = max(b.Hits, hits[b.Target])
		if (kind == "" || b.Kind.String() == kind) && (source == "" || b.Source == source) && b.Until.After(now) {
			items = append(items, b)
		}
	}
	return c.ok(paginate(items, p, func(b Ban) []string {
		var key string
		switch p.sort {
		case "until":
			key = sortable(b.Until)
		case "since":
			key = sortable(b.Since)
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
func (s *Server) add(kind string, l bans.List) handler {
	return withBody(func(c *call, body banBody) error {
		e, exceptions, faults := s.parseBanBody(&body, l, c.by.Name)
		if len(faults) > 0 {
			return invalid(faults...)
		}
		var before any
		if was := s.deps.Bans.Find(l, e.Target); was != nil {
			before = banOf(was)
		}
		e, err := s.writeBan(e, exceptions, c.dry)
		if err != nil {
			return banError(err)
		}
		written := banOf(&e)
		for _, x := range exceptions {
			written.Except = append(written.Except, x.Target.String())
		}
		if l == bans.Banned {
			c.addReachedKeys(&written, &e)
		}
		if c.dry {
			return c.ok(written)
		}
		c.recordChange(kind, e.Target.String(), before, written)
		return c.respond(http.StatusCreated, written)
	})
}

// parseBanBody returns the entry that an operator asks for, and the allowances that are exceptions from it.
func (s *Server) parseBanBody(body *banBody, l bans.List, operator string) (bans.Entry, []bans.Entry, faultList) {
	e := bans.Entry{Reason: body.Reason, By: operator, List: l}
	var faults faultList
	var ban *bans.Entry // from which e is an exception
	if body.Ban == "" {
		e.Until, faults = parseEnd(body.For, body.Until, bans.MaxFor)
	} else {
		ban = s.findBan(body.Ban)
		if ban == nil || body.For != "" || body.Until != nil {
			faults.member("#/ban", "Name a ban that is in force, and give neither for nor until.")
		}
	}
	var err error
	e.Target, err = bans.ParseTarget(body.Target)
	if err == nil {
		err = e.Target.Misread()
	}
	if err != nil {
		faults.member("#/target", asSentence(err))
	}
	e.Action, err = bans.ParseAction(body.Action)
	if err != nil {
		faults.member("#/action", asSentence(err))
	}
	if ban != nil {
		e = s.exception(e, ban)
	}
	exceptions, exceptionFaults := s.newExceptions(&e, body.Except)
	return e, exceptions, append(faults, exceptionFaults...)
}

// writeBan writes an entry and its exceptions, and returns the entry as it is in force. A dry run only checks them.
func (s *Server) writeBan(e bans.Entry, exceptions []bans.Entry, dry bool) (bans.Entry, error) {
	if err := s.checkBan(e); err != nil {
		return e, err
	}
	write := s.deps.Bans.Add
	if dry {
		write = s.deps.Bans.Check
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
		if err := s.followBan(written.Target, &written); err != nil {
			return written, err
		}
	}
	return written, s.saveBans()
}

// banWords has the words of messages for the kinds of the audit log.
var banWords = map[string]string{"ban": "ban", "allowance": "ban exception"}

// banError returns the API's error for one of writeBan.
func banError(err error) *APIError {
	if _, bad := errors.AsType[*bans.BadEntry](err); bad {
		return badMember("#/target", asSentence(err))
	}
	if errors.Is(err, bans.ErrFull) {
		return conflict(asSentence(err))
	}
	return unavailable(asSentence(err))
}

// remove removes a target from lists on every node. Removing it from those recently banned resets its strikes.
func (s *Server) remove(kind string, lists ...bans.List) handler {
	return func(c *call) error {
		t, err := bans.ParseTarget(c.path("target"))
		if err != nil {
			return badParameter("target", asSentence(err))
		}
		c.setSubject(kind, t.String())
		var before any
		for _, l := range lists {
			if was := s.deps.Bans.Find(l, t); was != nil && l != bans.RecentlyBanned {
				before = banOf(was)
			}
			if _, err := s.deps.Bans.Remove(l, t); err != nil {
				return unavailable(asSentence(err))
			}
		}
		if before == nil {
			same := func(e *bans.Entry) bool { return e.Target == t }
			if kind == "ban" && slices.ContainsFunc(s.deps.Gateway.FileBans(), same) {
				return conflict("This ban is in the configuration file. Remove it there and reload.")
			}
			return notFound(banWords[kind], t.String())
		}
		c.recordChange(kind, t.String(), before, nil)
		if kind == "ban" {
			err = s.followBan(t, nil)
		}
		if err = cmp.Or(err, s.saveBans()); err != nil {
			return unavailable(asSentence(err))
		}
		return c.noContent()
	}
}

// liftBans ends the detector's recent bans on every node, for example after a deployment that made customers
// look like attackers.
func (s *Server) liftBans(c *call, body struct{ Last, Reason string }) error {
	last, err := conf.ParseDuration(body.Last)
	if err != nil || last <= 0 {
		return badMember("#/last", "Say how far back, such as 15m or 2h.")
	}
	since := time.Now().Add(-last.Std())
	lifted := []Ban{}
	for _, e := range s.deps.Bans.Entries(bans.Detected) {
		if e.Since.Before(since.Truncate(time.Second)) {
			continue
		}
		for _, l := range []bans.List{bans.Detected, bans.RecentlyBanned} { // also resets the strikes
			if c.dry {
				break
			}
			if _, err := s.deps.Bans.Remove(l, e.Target); err != nil {
				return unavailable(asSentence(err))
			}
		}
		lifted = append(lifted, banOf(e))
	}
	if len(lifted) > 0 && !c.dry {
		c.recordChange("ban", "of the detector, last "+body.Last, lifted[:min(len(lifted), maxLiftedAudited)], nil)
		if err := s.saveBans(); err != nil {
			return unavailable(asSentence(err))
		}
	}
	return c.ok(map[string]any{"lifted": lifted})
}

// maxLiftedAudited limits the bans that one entry of the audit log contains.
const maxLiftedAudited = 100

// saveBans puts an operator's change on disk before it is acknowledged, so that it survives any end of this process.
// The detector's bans are written within a second.
func (s *Server) saveBans() error {
	if err := s.deps.entries.Save(); err != nil {
		return fmt.Errorf("the change is in force, but is not saved and would be lost by a restart: %w", err)
	}
	return nil
}

// checkBan returns why an entry cannot be added, or would stop no request.
func (s *Server) checkBan(e bans.Entry) error {
	_, err := s.deps.Bans.Check(e)
	return cmp.Or(checkTarget(s.deps.InForce(), e.Target), err)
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

package banapi

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"time"

	"sluice/internal/must"
	"sluice/node/admin/api"
	"sluice/tenant/store"
	"sluice/waf/bans"
)

// revisionOf returns the number by which If-Match names an entry. Entries are not in the database, so it is derived from
// the content, and is the same on all nodes. It fits into a number of JavaScript.
func revisionOf(e *bans.Entry) int64 {
	sum := sha256.Sum256(must.JSON([]any{
		e.List, e.Target, e.Action, e.Reason, e.By, e.Since.Unix(), e.Until.UnixMilli(), e.Strikes, e.Bans,
	}))
	return int64(binary.BigEndian.Uint64(sum[:])>>16) + 1
}

// current returns the entry that a new one on the list l would replace. If there is none, it returns the target's ban
// in the file or by the detector, which would stay. It returns nil if the target has none of these.
func (g *Group) current(l bans.List, t bans.Target) *bans.Entry {
	if e := g.Bans.Find(l, t); e != nil || l != bans.Banned {
		return e
	}
	file := g.FileBans()
	i := slices.IndexFunc(file, func(e *bans.Entry) bool { return e.Target == t && e.Until.After(time.Now()) })
	if i >= 0 {
		return file[i]
	}
	return g.Bans.Find(bans.Detected, t)
}

// checkPreconditions returns an error if was, the current entry of t, is not what the caller expects.
func checkPreconditions(c *api.Call, kind string, t bans.Target, was *bans.Entry) error {
	match, err := c.IfMatchOrAny()
	switch {
	case err != nil, match == api.AnyRevision:
		return err
	case match == store.NoRevision && was == nil:
		return nil
	case match == store.NoRevision:
		return api.Exists("A " + banWords[kind] + " for " + t.String() + " exists already.")
	case was != nil && revisionOf(was) == match:
		return nil
	}
	var now store.Object
	if was != nil {
		now = store.Object{Revision: revisionOf(was), Body: api.AsJSON(banOf(was))}
	}
	return api.StoreError(banWords[kind], now, t.String(), store.ErrChanged)
}

// checkExceptionsAreNew keeps a call that only creates from extending an allowance that has its own end, because the
// end of the ban would not take that back.
func (g *Group) checkExceptionsAreNew(c *api.Call, exceptions []bans.Entry) error {
	for _, e := range exceptions {
		was := g.Bans.Find(bans.Allowed, e.Target)
		if c.MustNotExist() && was != nil && len(was.Bans) == 0 {
			return api.Conflict(e.Target.String() + " has a ban exception with its own end. Do not exempt it again.")
		}
	}
	return nil
}

// removeSeen removes only the entry of t that has the revision in If-Match. Other bans of t stay, with their exceptions.
func (g *Group) removeSeen(c *api.Call, kind string, lists []bans.List, t bans.Target, match int64) error {
	e := g.current(lists[0], t)
	for _, l := range lists {
		if other := g.Bans.Find(l, t); other != nil && revisionOf(other) == match {
			e = other
		}
	}
	if err := checkPreconditions(c, kind, t, e); err != nil {
		return err
	}
	if !slices.Contains(lists, e.List) {
		return errInFile()
	}
	c.RecordChange(kind, t.String(), banOf(e), nil)
	_, err := g.Bans.Remove(e.List, t)
	if err == nil && e.List == bans.Detected {
		_, err = g.Bans.Remove(bans.RecentlyBanned, t)
	}
	if err == nil && e.List != bans.Allowed {
		err = g.followBan(t, g.findBan(t.String()))
	}
	if err == nil {
		err = g.saveBans()
	}
	if err != nil {
		return api.Unavailable(api.AsSentence(err))
	}
	return c.NoContent()
}

func errInFile() error {
	return api.Conflict("This ban is in the configuration file. Remove it there and reload.")
}

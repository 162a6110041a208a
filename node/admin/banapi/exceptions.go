package banapi

import (
	"slices"
	"strconv"
	"time"

	"sluice/internal/clock"
	"sluice/node/admin/api"
	"sluice/waf/bans"
)

// An exception is an allowance (an allowlist entry) that is tied to one or more bans, and expires with the last one.

// findBan returns the ban of a target that ends last, or nil.
func (g *Group) findBan(target string) (last *bans.Entry) {
	t, err := bans.ParseTarget(target)
	if err != nil {
		return nil
	}
	inFile := slices.DeleteFunc(slices.Clone(g.FileBans()), func(e *bans.Entry) bool { return e.Target != t })
	for _, e := range append(inFile, g.findMeant(bans.Banned, t), g.findMeant(bans.Detected, t)) {
		if e != nil && e.Until.After(time.Now()) && (last == nil || e.Until.After(last.Until)) {
			last = e
		}
	}
	return last
}

// exceptions returns the targets of the exceptions, by the target of their ban.
func (g *Group) exceptions() map[string][]string {
	all := map[string][]string{}
	for _, e := range g.Bans.Entries(bans.Allowed) {
		for _, ban := range e.Bans {
			all[ban] = append(all[ban], e.Target.String())
		}
	}
	return all
}

// exception ties the allowance e to ban, so that it lasts at least as long. It never shortens an allowance that the
// target already has. If that allowance has its own expiry, it may be extended, but is not tied to the ban.
func (g *Group) exception(e bans.Entry, ban *bans.Entry) bans.Entry {
	e.Until = allowedUntil(ban)
	e.Bans = []string{ban.Target.String()}
	was := g.Bans.Find(bans.Allowed, e.Target)
	if was == nil {
		return e
	}
	e.Until = clock.Latest(e.Until, was.Until)
	e.Reason, e.By = was.Reason, was.By
	e.Bans = slices.Compact(slices.Sorted(slices.Values(append(e.Bans, was.Bans...))))
	size := 0
	for _, target := range e.Bans {
		size += len(target) + len(`"",`)
	}
	if len(was.Bans) == 0 || size > maxBansText {
		e.Bans = nil
	}
	return e
}

// maxBansText limits the bytes of the list of bans in an exception, so that it fits into a replicated entry. An
// exception with a longer list keeps its expiry, and is no longer tied to its bans.
const maxBansText = 300

// allowedUntil returns the expiry of an exception from ban. It is capped at bans.MaxFor from now, because a ban in the
// configuration file may be permanent.
func allowedUntil(ban *bans.Entry) time.Time {
	return clock.Earliest(ban.Until, time.Now().Add(bans.MaxFor))
}

// newExceptions returns the allowances for the targets that a new ban leaves out.
func (g *Group) newExceptions(ban *bans.Entry, targets []string) (list []bans.Entry, faults []api.Fault) {
	for i, text := range targets {
		t, err := bans.ParseTarget(text)
		e := bans.Entry{Target: t, List: bans.Allowed, By: ban.By, Until: time.Now().Add(time.Hour)}
		e.Reason = "excepted from the ban of " + ban.Target.String()
		if err == nil { // e has a dummy expiry here; the real one is checked with the ban
			err = g.checkBan(e)
		}
		if err != nil {
			faults = append(faults, api.Fault{Pointer: "#/except/" + strconv.Itoa(i), Detail: api.AsSentence(err)})
			continue
		}
		list = append(list, g.exception(e, ban))
	}
	return list, faults
}

// followBan updates the exceptions from the ban of t after a change. now is the new ban, or nil if it was removed. Each
// exception then expires with the last of its bans, and an exception that has no ban left is removed.
func (g *Group) followBan(t bans.Target, now *bans.Entry) error {
	for _, was := range g.Bans.Entries(bans.Allowed) {
		if !slices.Contains(was.Bans, t.String()) {
			continue
		}
		e := bans.Entry{Target: was.Target, List: bans.Allowed, Reason: was.Reason, By: was.By}
		for _, target := range was.Bans {
			ban := now
			if target != t.String() {
				ban = g.findBan(target)
			}
			if ban == nil {
				continue
			}
			e.Bans = append(e.Bans, target)
			e.Until = clock.Latest(e.Until, allowedUntil(ban))
		}
		var err error
		if len(e.Bans) == 0 {
			_, err = g.Bans.Remove(bans.Allowed, e.Target)
		} else if !e.Until.Equal(was.Until) || len(e.Bans) < len(was.Bans) {
			_, err = g.Bans.Add(e)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

package ban

import (
	"net/http"
	"time"

	"sluice/waf/bans"
	"sluice/waf/detector"
	"sluice/waf/event"
)

// logHit writes an event for a request to which a ban applies.
func (c *Check) logHit(ban *bans.Entry) {
	statuses := [...]int{bans.Block: http.StatusForbidden, bans.Challenge: http.StatusTooManyRequests, bans.Tarpit: 0}
	ev := c.events.SecurityEvent(event.Ban, ban.Action.String(), statuses[ban.Action])
	ev.Reason, ev.By = ban.Reason, ban.By
	if ban.Value != "" {
		ev.Target = ban.Target.String()
	}
	c.rules.node.SecurityLog.Write(&ev)
}

// DetectorEvents returns a function that writes the detector's findings to the security log.
func DetectorEvents(log *event.Log) func(*detector.Finding) {
	return func(f *detector.Finding) {
		log.Write(&event.Event{
			Time: f.Time, RequestID: f.RequestID, Tenant: f.Tenant, Route: f.Route, Client: f.Address,
			Kind: event.Suspicion, Action: f.Action, Rule: f.Rule.String(), Target: f.Target.String(), Reason: f.Reason,
			Until: f.Until, Strikes: f.Strikes, Count: f.Count, Limit: f.Limit,
		})
	}
}

// EntryEvents returns a function that writes an event for each ban or allowlist entry that begins or ends, whoever
// made it.
func EntryEvents(log *event.Log) func(e *bans.Entry, gone bool) {
	return func(e *bans.Entry, gone bool) {
		if e.List == bans.RecentlyBanned {
			return
		}
		ev := event.Event{
			Time: time.Now(), Kind: event.BanMade, Action: e.Action.String(), Target: e.Target.String(),
			Reason: e.Reason, By: e.By, Until: e.Until, Strikes: e.Strikes,
		}
		if e.List == bans.Allowed {
			ev.Action = "allow"
		}
		if gone {
			ev.Kind = event.BanOver
		}
		log.Write(&ev)
	}
}

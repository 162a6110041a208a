package lease

// Under a small quota, each request asks for its token, and a second take reports the use. The first take cannot report
// it in advance, because the request may not spend the token: its reply may get lost, or another limit may reject it.
// The report must leave by the next tick, because a node that dies takes its unreported uses with it.
//
// A quiet node hears of a use only at that tick. A busy one hears of it with the next request, which mostly goes to
// another owner. So it collects the reports of a tick, and sends each owner one message.

// reportMayWait reports whether the new uses of a lease need no take before the next tick.
func (h *holder) reportMayWait(now Instant, l *lease) bool {
	tokens := l.limit().Tokens
	if tokens >= smallQuota || h.authority().sharesOneCall() {
		return false
	}
	few := l.account.Unreported() <= max(1, tokens/standingPart)
	usedUp := l.pool == 0 // other nodes would recall the spent tokens, which look like held ones
	refills := h.stock(now, l) >= 2
	return few && !usedUp && !refills
}

// collectReport keeps the report of a lease until the next tick, or until there are enough for a full message.
func (h *holder) collectReport(now Instant, l *lease) {
	h.reports = append(h.reports, l)
	if len(h.reports) >= itemsEach {
		h.sendReports(now)
	}
}

// sendReports queues the collected reports, except for those that another take has carried in the meantime.
func (h *holder) sendReports(now Instant) {
	for _, l := range h.reports {
		h.schedule(now, l)
	}
	clear(h.reports)
	h.reports = h.reports[:0]
}

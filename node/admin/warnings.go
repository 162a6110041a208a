package admin

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"sluice/conf"
	"sluice/tenant/store"
)

// maxWarnings bounds the head of a response, which may be about many tenants.
const maxWarnings = 10

// warn adds a sentence to the response. It must be ASCII.
func (c *call) warn(text string) {
	h := c.w.Header()
	if c.customer != nil || slices.Contains(h[WarningHeader], text) {
		return
	}
	switch n := len(h[WarningHeader]); {
	case n < maxWarnings:
		h.Add(WarningHeader, text)
	case n == maxWarnings:
		h.Add(WarningHeader, "There are more warnings.")
	}
}

// maxListed is how many ids one warning has.
const maxListed = 100

// listed returns ids for a warning.
func listed(ids []string) string {
	if len(ids) <= maxListed {
		return strings.Join(ids, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(ids[:maxListed], ", "), len(ids)-maxListed)
}

// asciiOnly escapes the characters that a header cannot have.
func asciiOnly(text string) string {
	quoted := strconv.QuoteToASCII(text)
	return strings.ReplaceAll(quoted[1:len(quoted)-1], `\"`, `"`)
}

// warnOfHourlyLimits warns of a tenant's limits without a window, which are hourly, where they replace one that is not.
func (c *call) warnOfHourlyLimits(id string, t *store.Tenant) error {
	for name, l := range t.Routes {
		if usual := c.s.limitOnRoute(new(store.Tenant), name); usual != nil {
			c.warnIfHourly(fmt.Sprintf("The limit of the tenant %s on the route %+q", id, name), l.Per, usual.Per)
		}
	}
	if t.Limit == nil || t.Limit.Per != 0 {
		return nil
	}
	tier := t.Tier
	if tier == "" {
		tier = c.s.deps.Tenancy.Facts(id, "").TokenTier
	}
	_, limits, err := c.limitsOfTier(tier)
	if err != nil {
		return err
	}
	c.warnIfHourly("The limit of the tenant "+id, 0, replacedBy(limits, conf.Period(time.Hour)).Per)
	return nil
}

// warnIfHourly warns if a limit has no window, and replaces one whose window is not an hour.
func (c *call) warnIfHourly(limit string, given, replaced conf.Period) {
	if given == 0 && replaced != 0 && replaced != conf.Period(time.Hour) {
		c.warn(fmt.Sprintf("%s has no per, so it is hourly. It replaces a limit per %v: "+
			"write per: %[2]v, or per: 1h if you mean that.", limit, replaced))
	}
}

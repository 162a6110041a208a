package plan

import (
	"cmp"
	"fmt"
	"strings"

	"sluice/conf"
	"sluice/tenant/store"
)

// TierWarnings names the limits and settings that a tier loses when next replaces it, because next omits them.
func TierWarnings(was, next *store.Tier) (warnings []string) {
	kept := map[string]store.TierLimit{}
	for _, l := range namedLimits(next) {
		kept[l.Name] = l
	}
	for _, l := range namedLimits(was) {
		successor, stays := kept[l.Name]
		if !stays {
			warnings = append(warnings,
				fmt.Sprintf("The tier %s loses its limit %s of %s.", was.Name, l.Name, SizeText(l.Limit)))
			continue
		}
		if lost := omittedSettings(&l, &successor); lost != nil {
			warnings = append(warnings,
				fmt.Sprintf("The limit %s of the tier %s loses %s.", l.Name, was.Name, strings.Join(lost, ", ")))
		}
	}
	return warnings
}

// namedLimits returns the limits of a tier, whether it is written as one quota or as a list.
func namedLimits(t *store.Tier) []store.TierLimit {
	limits := t.Listed()
	if len(limits) == 0 {
		limits = []store.TierLimit{{Limit: t.Limit}}
	}
	limits[0].Name = cmp.Or(limits[0].Name, conf.QuotaName)
	return limits
}

// omittedSettings returns the settings of was that fall back to their defaults in next, with their values.
func omittedSettings(was, next *store.TierLimit) (lost []string) {
	add := func(name string, value any) { lost = append(lost, fmt.Sprintf("%s (%v)", name, value)) }
	if next.Per == 0 && Window(was.Limit) != Window(next.Limit) {
		add("per", was.Per)
	}
	if Tidy(was.Limit).Window != "" && next.Window == "" && !next.Per.Calendar() {
		add("window", was.Window)
	}
	if was.TimeZone != "" && next.TimeZone == "" && next.Per.Calendar() {
		add("time_zone", was.TimeZone)
	}
	if was.Burst != nil && next.Burst == nil {
		add("burst", was.Burst.Rate)
	}
	if was.Concurrent > 0 && next.Concurrent == 0 {
		add("concurrent", was.Concurrent)
	}
	if was.Overage > 0 && next.Overage == 0 {
		add("overage", conf.Amount(was.Overage))
	}
	if len(was.Routes) > 0 && len(next.Routes) == 0 {
		add("routes", "so it counts all routes")
	}
	if was.By == BySubject && next.By == "" {
		add("by", "so all users of a tenant share it")
	}
	if was.Mode == conf.ModeShadow && next.Mode == "" {
		add("mode", "so it is enforced")
	}
	return lost
}

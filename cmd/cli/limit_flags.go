package cli

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"sluice/conf"
	"sluice/internal/must"
	adminapi "sluice/node/admin/api"
	"sluice/tenant/plan"
	"sluice/tenant/store"
)

// amountFlag is a number in the unit of a limit. [given] writes it as a number of JSON.
type amountFlag struct {
	value  float64
	signed bool
}

func (a *amountFlag) String() string { return conf.Amount(a.value).String() }

func (a *amountFlag) Type() string { return "number" }

func (a *amountFlag) Set(text string) error {
	size, negative := text, false
	if a.signed {
		size, negative = strings.CutPrefix(text, "-")
	}
	var amount conf.Amount
	if err := amount.UnmarshalText([]byte(size)); err != nil {
		return err
	}
	a.value = float64(amount)
	if negative {
		a.value = -a.value
	}
	return nil
}

// addLimitChoice adds the flags by which a command chooses one of a tenant's limits.
func addLimitChoice(cmd *cobra.Command, otherwise string) {
	cmd.Flags().String("limit", "", "the limit, as sluice tenant get names it; default: "+otherwise)
	cmd.Flags().String("route", "", "in place of --limit: the limit of the route with this name")
}

// chosenLimit returns the name of the tier's limit, or that of the route, that the flags of addLimitChoice select.
func chosenLimit(cmd *cobra.Command) (name, route string, err error) {
	name, route = textOf(cmd, "limit"), textOf(cmd, "route")
	if name != "" && route != "" {
		return "", "", Usagef("use either --route or --limit")
	}
	if rest, ofRoute := strings.CutPrefix(name, plan.RoutePrefix); ofRoute && rest != "" {
		return "", rest, nil
	}
	return name, route, nil
}

// addBudgetFlags adds the flags of a limit that may count a cost.
func addBudgetFlags(cmd *cobra.Command) {
	addLimitFlags(cmd)
	cmd.Flag("per").Usage = "the window: 1m, 1h, 1d, or a calendar day, week or month (default: as it is, or 1h)"
	cmd.Flags().Var(new(amountFlag), "budget", "in place of --requests: an amount in the limit's unit, such as 49.90")
}

// limitPatch returns the flags of addBudgetFlags that were given, as a merge patch of a limit. An empty text or 0
// removes a setting.
func limitPatch(cmd *cobra.Command) (members, error) {
	f := cmd.Flags()
	patch := changed(cmd, "requests", "budget", "per", "time-zone", "window", "concurrent")
	if f.Changed("requests") && f.Changed("budget") {
		return nil, Usagef("use either --requests or --budget")
	}
	isTiers := cmd.Flag("unit") != nil
	if f.Changed("budget") && textOf(cmd, "budget") == "0" && !isTiers {
		return nil, Usagef("--budget must be above 0")
	}
	patch.removeIfZero(cmd, "concurrent")
	burst := map[string]any{} // MergePatch descends only into this type
	if f.Changed("burst") {
		burst["rate"] = textOf(cmd, "burst")
	}
	if f.Changed("burst-size") {
		burst["size"] = must.Get(f.GetInt64("burst-size"))
	}
	if burst["size"] == int64(0) {
		burst["size"] = nil
	}
	switch {
	case burst["rate"] == "":
		patch["burst"] = nil
	case len(burst) > 0:
		patch["burst"] = burst
	}
	return patch, nil
}

// patchLimit applies the result of limitPatch to a limit, and removes what contradicts it.
func patchLimit(limit, patch members) {
	if patch["requests"] != nil {
		delete(limit, "budget")
		delete(limit, "unit")
	}
	if patch["budget"] != nil {
		delete(limit, "requests")
	}
	if per, named := patch["per"]; named {
		was, is := isCalendar(limit["per"]), isCalendar(per)
		if was || is {
			delete(limit, "window")
		}
		if !is {
			delete(limit, "time_zone")
		}
	}
	adminapi.MergePatch(limit, patch)
}

func isCalendar(per any) bool {
	p, _ := conf.ParsePeriod(fmt.Sprint(per)) // the API reports a wrong one
	return p.Calendar()
}

// membersOf returns the members that v has in JSON.
func membersOf(v any) (m members) {
	must.Do(json.Unmarshal(must.JSON(v), &m))
	return m
}

// tierLimitText returns the text of a tier's limit for a table.
func tierLimitText(l *store.TierLimit) string {
	_, rest, _ := strings.Cut(limitText(&l.Limit), "/")
	size := conf.Amount(cmp.Or(l.Budget, float64(l.Requests))).String()
	text := cmp.Or(l.Name, conf.QuotaName) + " " + withUnit(size, l.Unit) + "/" + rest
	if len(l.Routes) > 0 {
		text += ", on " + strings.Join(l.Routes, " ")
	}
	if l.Overage > 0 {
		text += ", overage " + withUnit(conf.Amount(l.Overage).String(), l.Unit)
	}
	return text + sideText(l.By, l.Mode)
}

// sideText returns the words that follow the size of a side limit, and "" for any other limit.
func sideText(by, mode string) (text string) {
	if by == plan.BySubject {
		text = ", for each user"
	}
	if mode == conf.ModeShadow {
		text += ", in shadow mode"
	}
	return text
}

func withUnit(number, unit string) string { return strings.TrimSpace(number + " " + unit) }

// dateText returns the day of a time, in the local zone.
func dateText(t time.Time) string { return t.Local().Format(time.DateOnly) }

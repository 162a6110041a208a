package conf

import (
	"strings"
	"testing"
	"time"
)

func TestMonthsFromADay(t *testing.T) {
	for _, c := range []struct {
		day              int
		at, begins, ends string
	}{
		{17, "2026-11-16", "2026-10-17", "2026-11-17"},
		{17, "2026-12-17", "2026-12-17", "2027-01-17"},
		{31, "2027-02-27", "2027-01-31", "2027-02-28"},
		{31, "2027-02-28", "2027-02-28", "2027-03-31"},
		{30, "2028-03-01", "2028-02-29", "2028-03-30"},
		{2, "2027-01-01", "2026-12-02", "2027-01-02"},
	} {
		at, _ := time.Parse(time.DateOnly, c.at)
		begins, ends := MonthFrom(c.day, at, time.UTC)
		if begins.Format(time.DateOnly) != c.begins || ends.Format(time.DateOnly) != c.ends {
			t.Errorf("day %d at %s: %v to %v, want %s to %s", c.day, c.at, begins, ends, c.begins, c.ends)
		}
	}
}

func TestFaultsOfAListOfLimits(t *testing.T) {
	doc := Document{Routes: []Route{{Name: "chat", Cost: Cost{From: FromUsage, Unit: "USD"}}, {Name: "rest"}}}
	quota := TierLimit{Limit: Limit{Requests: 5, Per: CalendarDay}}
	for want, second := range map[string]TierLimit{
		"":                           {Name: "ai", Budget: 0.5, Unit: "USD", Overage: 1.25},
		"needs a name":               {Limit: Limit{Requests: 5}},
		"for something else":         {Name: "ai-overage", Limit: Limit{Requests: 5}},
		"all routes in a day":        {Name: "daily", Limit: quota.Limit},
		"has no unit":                {Name: "ai", Budget: 5},
		"no route has a cost":        {Name: "ai", Budget: 5, Unit: "EUR"},
		"rest has no cost in USD":    {Name: "ai", Budget: 5, Unit: "USD", Routes: []string{"chat", "rest"}},
		"with 4 decimal places":      {Name: "ai", Budget: 0.00001, Unit: "USD"},
		"more than a limit can":      {Name: "ai", Budget: 5, Unit: "USD", Overage: 300_000},
		"this name and another unit": {Name: "rows", Budget: 5, Unit: "USD"},
	} {
		faults := doc.CheckPlan([]TierLimit{quota, second}, []TierLimit{{Name: "rows"}})
		if len(faults) != min(1, len(want)) || (want != "" && !strings.Contains(faults[0].Message, want)) {
			t.Errorf("%+v: faults %+v, want %q", second, faults, want)
		}
	}
}

func TestOnlyTheFirstLimitNeedsASize(t *testing.T) {
	doc := Document{Routes: []Route{{Name: "chat", Cost: Cost{From: FromUsage, Unit: "USD"}}}}
	quota := TierLimit{Limit: Limit{Requests: 5, Per: CalendarDay}}
	for key, empty := range map[string]TierLimit{"requests": {Name: "paid"}, "budget": {Name: "paid", Unit: "USD"}} {
		if faults := doc.CheckPlan([]TierLimit{quota, empty}, nil); len(faults) > 0 {
			t.Errorf("%s of 0 in the second limit: %+v", key, faults)
		}
		if faults := doc.CheckPlan([]TierLimit{empty}, nil); len(faults) == 0 {
			t.Errorf("%s of 0 in the first limit is accepted", key)
		}
		if text, _ := marshal(Part(empty)); !strings.Contains(string(text), key+": 0") {
			t.Errorf("the limit is written without its %s: %s", key, text)
		}
	}
}

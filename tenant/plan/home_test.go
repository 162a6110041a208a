package plan

import (
	"testing"
	"time"

	"sluice/conf"
	"sluice/tenant/store"
)

func TestWhichLimitACreditContinues(t *testing.T) {
	days := func(n time.Duration) conf.Limit { return conf.Limit{Per: conf.Period(n * 24 * time.Hour)} }
	pro := new(Catalog).NewTier(new(conf.Document), "pro", conf.Tier{Limits: []conf.TierLimit{
		{Name: "tenant", Limit: conf.Limit{Per: conf.Period(time.Hour)}},
		{Name: "yearly", Limit: days(365)},
		{Name: "monthly", Limit: days(31), Overage: 1},
		{Name: "exports", Limit: days(1), Routes: []string{"export"}},
		{Name: "ai", Unit: "USD", Limit: days(31), Routes: []string{"chat"}},
	}}, 0).limits
	for _, c := range []struct {
		limit, unit string
		routes      []string
		pinned      bool
		want        string
	}{
		{limit: "tenant", want: "monthly"},
		{limit: "tenant", pinned: true, want: "tenant"},
		{limit: "yearly", want: "yearly"},
		{limit: "gone", want: "monthly"},
		{limit: "exports", routes: []string{"old"}, want: "exports"},
		{limit: "dumps", routes: []string{"export"}, want: "exports, only its routes"},
		{limit: "searches", routes: []string{"search"}, want: "monthly, only its routes"},
		{limit: "llm", unit: "USD", want: "ai"},
		{limit: "images", unit: "USD", routes: []string{"image"}, want: ""},
		{limit: "ai", unit: "EUR", want: ""},
	} {
		credit := store.Credit{Booking: store.Booking{Limit: c.limit, Unit: c.unit}, Routes: c.routes, Pinned: c.pinned}
		got, only := Home(&credit, pro)
		if got != "" && only {
			got += ", only its routes"
		}
		if got != c.want {
			t.Errorf("%+v continues %q", c, got)
		}
	}
}

package account

import (
	"testing"
	"time"

	"sluice/tenant/store"
)

func TestWhichLimitACreditContinues(t *testing.T) {
	const day = 24 * time.Hour
	pro := []Limit{
		{Name: "tenant", Window: time.Hour},
		{Name: "yearly", Window: 365 * day},
		{Name: "monthly", Window: 31 * day, HasOverage: true},
		{Name: "exports", Window: day, Routes: []string{"export"}},
		{Name: "ai", Unit: "USD", Window: 31 * day, Routes: []string{"chat"}},
	}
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
		got := ""
		if at, only := Home(&credit, pro); at >= 0 {
			got = pro[at].Name + map[bool]string{true: ", only its routes"}[only]
		}
		if got != c.want {
			t.Errorf("%+v continues %q", c, got)
		}
	}
}

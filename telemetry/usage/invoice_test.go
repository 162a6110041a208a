package usage

import (
	"strings"
	"testing"
)

func TestAnInvoiceHasFixedColumnsAndNoTotals(t *testing.T) {
	paid := request("acme", "/chat", now.Unix())
	paid.Unit, paid.Cost = "USD", AmountOf(12.345)
	r := tally(t, "month=2026-12&by=day&customers=true", paid, request("globex", "/", now.Unix()))
	r.Customers = map[string]Customer{"acme": {Name: "=Acme; Inc.", BillingID: "007"}}
	r.Tiers = map[string]string{"acme": "pro"}
	const acme = `2026-12-01T00:00Z;2027-01-01T00:00Z;2026-12-25;acme;"'=Acme; Inc.";'007;;;;;`
	const globex = "2026-12-01T00:00Z;2027-01-01T00:00Z;2026-12-25;globex;;;;;;;"
	want := strings.Join([]string{
		"\ufefffrom;to;period;tenant;name;billing_id;key;route;endpoint;model;item;limit;unit;quantity;estimated;tier",
		acme + "served;;requests;1;0;pro", acme + "bytes_out;;bytes;100;0;pro", acme + "cost;;USD;12,3450;0;pro",
		globex + "served;;requests;1;0;", globex + "bytes_out;;bytes;100;0;", globex + "cost;;units;1;0;", "",
	}, "\r\n")
	var b strings.Builder
	if err := r.WriteInvoice(&b, true); err != nil || b.String() != want {
		t.Errorf("got %q, %v\nwant %q", b.String(), err, want)
	}
	b.Reset()
	if err := r.WriteCSV(&b); err != nil || !strings.Contains(b.String(), ",12.3450,") {
		t.Errorf("three decimals in CSV: %q, %v", b.String(), err)
	}
}

func TestOverageHasALineForEachTier(t *testing.T) {
	amount := func(unit string, n int64) Cell {
		return Cell{Names: Names{Tenant: "acme", Unit: unit}, Start: now.Unix(), Cost: Amount{Whole: n}}
	}
	r := tally(t, "month=2026-12&by=model&customers=true",
		amount(ReserveUnit(Overage, "route:a/b", "USD"), 10), // an earlier version has counted 1 of them
		amount(TierDetail(Overage, "route:a/b", "pro").CellUnit(), 3),
		amount(TierDetail(Overage, "route:a/b", "x:l/y").CellUnit(), 6))
	var b strings.Builder
	if err := r.WriteInvoice(&b, false); err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, line := range strings.Fields(b.String())[1:] {
		_, item, _ := strings.Cut(line, "acme,,,,,,,")
		got = append(got, item)
	}
	const want = "overage,route:a/b,USD,3,0,pro overage,route:a/b,USD,6,0,x:l/y overage,route:a/b,USD,1,0,"
	if strings.Join(got, " ") != want {
		t.Errorf("got %s\nwant %s", b.String(), want)
	}
}

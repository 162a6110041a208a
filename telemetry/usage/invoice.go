package usage

import (
	"bufio"
	"cmp"
	"io"
	"maps"
	"slices"
	"strings"
)

// invoiceColumns are the same in every report, whatever it is broken down by and whichever units it has.
var invoiceColumns = []string{
	"from", "to", "period", "tenant", "name", "billing_id", "key", "route", "endpoint", "model",
	"item", "limit", "unit", "quantity", "estimated", "tier",
}

// invoiceItem is one number of a row.
type invoiceItem struct {
	name, limit, unit, tier string
	quantity, estimated     Amount
}

// invoiceItems returns the numbers that are not zero. No request is in two of the first three items.
func (r *Report) invoiceItems(s *Row) (items []invoiceItem) {
	count := func(name, unit string, n int64) {
		if n != 0 {
			items = append(items, invoiceItem{name: name, unit: unit, quantity: Amount{Whole: n}})
		}
	}
	count("served", "requests", s.Served())
	count("refused", "requests", s.Refused)
	count("errors", "requests", s.Errors)
	count("bytes_in", "bytes", s.BytesIn)
	count("bytes_out", "bytes", s.BytesOut)
	for _, c := range s.Cost {
		items = append(items, invoiceItem{
			name: "cost", unit: cmp.Or(c.unit, PlainUnit), quantity: c.amount, estimated: s.Estimated.Of(c.unit),
		})
	}
	for _, c := range s.Fixed {
		items = append(items, invoiceItem{name: DetailFixed, unit: cmp.Or(c.unit, PlainUnit), quantity: c.amount})
	}
	items = append(items, r.reserveItems(Credits, s.Credits, s.ByTier)...)
	items = append(items, r.reserveItems(Overage, s.Overage, s.ByTier)...)
	tokens := s.AllTokens()
	count(DetailInput, "tokens", tokens.Input)
	count(DetailCacheRead, "tokens", tokens.CacheRead)
	count(DetailCacheWrite, "tokens", tokens.CacheWrite)
	count(DetailOutput, "tokens", tokens.Output)
	for i := range items {
		if tenant := slices.Index(r.By, "tenant"); items[i].limit == "" && tenant >= 0 && s.Former == nil {
			items[i].tier = r.Tiers[s.Of[tenant]]
		}
	}
	return items
}

// reserveItems returns the credits or the overage of each limit in each tier, and then the part that has no tier.
func (r *Report) reserveItems(reserve string, all Costs, byTier map[string]Reserves) (items []invoiceItem) {
	for _, c := range all {
		add := func(tier string, a Amount) {
			if a != (Amount{}) {
				unit := r.LimitUnits[c.unit]
				items = append(items, invoiceItem{name: reserve, limit: c.unit, unit: unit, tier: tier, quantity: a})
			}
		}
		rest := c.amount
		for _, tier := range slices.Sorted(maps.Keys(byTier)) {
			inTier := byTier[tier]
			part := inTier.of(reserve).Of(c.unit)
			add(tier, part)
			rest = rest.minus(part)
		}
		add("", rest)
	}
	return items
}

// WriteInvoice writes the report as CSV with fixed columns: a line for each number of each row, and no totals. With
// decimalComma, it writes numbers and separators as spreadsheets expect them where 1,5 is one and a half.
func (r *Report) WriteInvoice(to io.Writer, decimalComma bool) error {
	separator, point := ",", "."
	if decimalComma {
		separator, point = ";", ","
	}
	number := func(a Amount) string { return strings.Replace(csvNumber(a.String()), ".", point, 1) }
	w := bufio.NewWriter(to) // it keeps the first error for Flush
	line := func(fields []string) { _, _ = w.WriteString(strings.Join(fields, separator) + "\r\n") }
	_, _ = w.WriteString(byteOrderMark)
	line(invoiceColumns)
	for i := range r.Rows {
		names := r.invoiceNames(&r.Rows[i])
		for _, item := range r.invoiceItems(&r.Rows[i]) {
			line(slices.Concat(names, []string{
				item.name, csvText(item.limit), csvText(item.unit), number(item.quantity), number(item.estimated),
				csvText(item.tier),
			}))
		}
	}
	return w.Flush()
}

// invoiceNames returns the fields of a row that precede the item.
func (r *Report) invoiceNames(row *Row) []string {
	of := map[string]string{}
	for i, dimension := range r.By {
		of[dimension] = row.Of[i]
	}
	customer := r.Customers[of["tenant"]]
	if row.Former != nil {
		customer = row.Former.Customer
	}
	names := []string{r.From.Format(hourLayout), r.To.Format(hourLayout), cmp.Or(of["hour"], of["day"], of["month"])}
	written := []string{
		of["tenant"], customer.Name, customer.BillingID, of["key"], of["route"], of["endpoint"], of["model"],
	}
	for _, text := range written {
		names = append(names, csvText(text))
	}
	return names
}

// Tenants returns the tenants of a report by tenant.
func (r *Report) Tenants() []string {
	column := slices.Index(r.By, "tenant")
	if column < 0 {
		return nil
	}
	tenants := map[string]bool{}
	for i := range r.Rows {
		tenants[r.Rows[i].Of[column]] = true
	}
	delete(tenants, "")
	return slices.Sorted(maps.Keys(tenants))
}

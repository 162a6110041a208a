package consumption

// This file imports no package of sluice. It knows what clients got, and reads reports as JSON.

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
)

// servedUnit stands for the number of served requests among the units of cost.
const servedUnit = "served"

const one = 1_000_000_000

// nanosOf reads a decimal number.
func nanosOf(text string) int64 {
	whole, decimals, _ := strings.Cut(text, ".")
	n, err := strconv.ParseInt(whole+decimals+strings.Repeat("0", 9-len(decimals)), 10, 64)
	if err != nil {
		panic(err)
	}
	return n
}

// sale is a request as its client has seen it.
type sale struct {
	tenant   string
	node     string // that has served it
	customer string // who is to pay; "": the tenant's next customer
	time     time.Time
	amounts  map[string]int64 // in billionths, by unit; empty: it was refused, or has failed

	stored      bool      // the database has it now
	firstStored time.Time // zero: the database has never had it, so it cannot have been billed
	expired     bool      // a restore took it back, and its node noticed that only when it no longer had to keep it
}

// deletion is the end of a tenant, with its last billing id.
type deletion struct {
	tenant, billingID string
	time              time.Time
}

// sums has amounts by tenant, unit and day.
type sums map[[3]string]int64

func (s sums) add(tenant, unit, day string, nanos int64) {
	if nanos != 0 {
		s[[3]string{tenant, unit, day}] += nanos
	}
}

// figures are the numbers of a row of a report, or of the list of what waits.
type figures struct {
	Requests, Refused, Errors int64
	Cost, Overage             map[string]json.Number
}

func (f *figures) addTo(s sums, tenant, day string) {
	s.add(tenant, servedUnit, day, (f.Requests-f.Refused-f.Errors)*one)
	for unit, amount := range f.Cost {
		s.add(tenant, unit, day, nanosOf(amount.String()))
	}
	for limit, amount := range f.Overage {
		s.add(tenant, "overage of "+limit, day, nanosOf(amount.String()))
	}
}

type judgedReport struct {
	Rows []struct {
		Of []string
		figures
	}
	Total figures
	Notes []judgedNote
}

type judgedNote struct{ Kind, Node, Text string }

// warnsOf reports whether a note says that usage of a node may be missing. That of a restore says so of all nodes.
func (r *judgedReport) warnsOf(node string) bool {
	return slices.ContainsFunc(r.Notes, func(n judgedNote) bool {
		return n.Kind == "restored" || (n.Node == node && slices.Contains([]string{"killed", "silent", "lost"}, n.Kind))
	})
}

type judgedWaiting struct {
	Export, Tenant, Reason string
	figures
}

// judge checks a month. It adds a line to faults for each thing that is wrong.
type judge struct {
	sales     []*sale
	deletions []deletion // oldest first
	zone      *time.Location
	report    func(query string) *judgedReport
	faults    []string
}

func (j *judge) faultf(format string, args ...any) {
	j.faults = append(j.faults, fmt.Sprintf(format, args...))
}

func (j *judge) day(t time.Time) string { return t.In(j.zone).Format(time.DateOnly) }

// sold adds up some of the sales.
func (j *judge) sold(counts func(*sale) bool) sums {
	all := sums{}
	for _, s := range j.sales {
		for unit, nanos := range s.amounts {
			if counts(s) {
				all.add(s.tenant, unit, j.day(s.time), nanos)
			}
		}
	}
	return all
}

func isStored(s *sale) bool { return s.stored }

func keysOf(all ...sums) [][3]string {
	keys := sums{}
	for _, s := range all {
		maps.Copy(keys, s)
	}
	return slices.SortedFunc(maps.Keys(keys), func(a, b [3]string) int { return slices.Compare(a[:], b[:]) })
}

// checkReports checks that the periods between some times add up to what was served, and name what they lack.
func (j *judge) checkReports(cuts []time.Time) {
	reported := sums{}
	for i := range len(cuts) - 1 {
		r := j.report("by=tenant,day&" + period(cuts[i], cuts[i+1]))
		for _, row := range r.Rows {
			row.addTo(reported, row.Of[0], row.Of[1])
		}
	}
	least, most := j.sold(isStored), j.sold(func(s *sale) bool { return s.stored || s.expired })
	for _, key := range keysOf(most, reported) {
		if reported[key] < least[key] || reported[key] > most[key] {
			j.faultf("%v: %d reports have %d billionths, and clients got %d to %d", key, len(cuts)-1, reported[key],
				least[key], most[key])
		}
	}
}

func period(from, to time.Time) string {
	return "from=" + from.UTC().Format(time.RFC3339) + "&to=" + to.UTC().Format(time.RFC3339)
}

// checkNotes checks that the report on the hour of each lost request says that usage of its node is missing.
func (j *judge) checkNotes() {
	requests := map[int64]int64{} // by hour
	for _, s := range j.sales {
		requests[s.time.Truncate(time.Hour).Unix()]++
	}
	checked := map[string]bool{}
	for _, s := range j.sales {
		hour := s.time.Truncate(time.Hour)
		query := period(hour, hour.Add(time.Hour))
		if s.stored || checked[s.node+query] {
			continue
		}
		r := j.report(query)
		if s.expired && r.Total.Requests == requests[hour.Unix()] {
			continue // its node still had it
		}
		checked[s.node+query] = true
		if !r.warnsOf(s.node) {
			j.faultf("%s has lost a request of %v, and the report on its hour has the notes %v", s.node, s.time.UTC(), r.Notes)
		}
	}
}

// tenantOf returns the tenant of a customer, whose id is cus_TENANT_NUMBER or the tenant's own.
func tenantOf(customer string) string {
	tenant, _, _ := strings.Cut(strings.TrimPrefix(customer, "cus_"), "_")
	return tenant
}

func measures(meter, unit string) bool {
	return map[string]bool{stripeRequests: unit == servedUnit, stripeDollars: unit == "USD", lagoMeter: true,
		openMeter: true}[meter]
}

// checkBills checks that a meter has billed each request once, or that the list of what waits has it.
func (j *judge) checkBills(meter string, charges []charge, waiting []judgedWaiting) {
	billed, covered := sums{}, sums{} // the latter for the whole month, with what waits
	for _, c := range charges {
		if c.meter == meter {
			billed.add(tenantOf(c.customer), c.unit, j.day(c.time), c.nanos)
			covered.add(tenantOf(c.customer), c.unit, "", c.nanos)
		}
	}
	waits, unsure := map[string]bool{}, map[string]bool{}
	for _, w := range waiting {
		w.addTo(covered, w.Tenant, "")
		waits[w.Tenant] = true
		unsure[w.Tenant] = unsure[w.Tenant] || w.Reason == "unconfirmed"
	}
	least, most := j.sold(isStored), j.sold(func(s *sale) bool { return !s.firstStored.IsZero() })
	leastOfMonth, mostOfMonth := sums{}, sums{}
	for _, key := range keysOf(most, billed) {
		if !measures(meter, key[1]) {
			continue
		}
		leastOfMonth.add(key[0], key[1], "", least[key])
		mostOfMonth.add(key[0], key[1], "", most[key])
		if billed[key] > most[key] || (billed[key] < least[key] && !waits[key[0]]) {
			j.faultf("%v: %s has billed %d billionths, and clients got %d to %d", key, meter, billed[key], least[key],
				most[key])
		}
	}
	for _, key := range keysOf(mostOfMonth) {
		if covered[key] < leastOfMonth[key] || (covered[key] > mostOfMonth[key] && !unsure[key[0]]) {
			j.faultf("%v: %d billionths are billed by %s or wait, and clients got %d to %d", key, covered[key], meter,
				leastOfMonth[key], mostOfMonth[key])
		}
	}
}

// mayWait reports whether usage may still wait after the operator has given each paying tenant a valid billing id.
func (j *judge) mayWait(w judgedWaiting) bool {
	switch w.Reason {
	case "unconfirmed":
		return true
	case "no_billing_id":
		return w.Tenant == ownIDTenant
	case "refused":
		return j.isUnbillable(w)
	}
	return false
}

// isUnbillable reports whether no more waits than a tenant had used when it was deleted with a wrong billing id. That
// id cannot be corrected, because a later one pays for nothing before the deletion.
func (j *judge) isUnbillable(w judgedWaiting) bool {
	endsMistyped := func(at time.Time) bool {
		next := slices.IndexFunc(j.deletions, func(d deletion) bool { return d.tenant == w.Tenant && !d.time.Before(at) })
		return next >= 0 && j.deletions[next].billingID == refusedCustomer
	}
	var requests int64
	most, waits := sums{}, sums{}
	for _, s := range j.sales {
		at := s.time
		if len(s.amounts) == 0 { // of a request that costs nothing, only the quarter of an hour is kept
			at = at.Truncate(15 * time.Minute)
		}
		if s.tenant != w.Tenant || (!endsMistyped(at) && !endsMistyped(s.time)) {
			continue
		}
		requests++
		for unit, nanos := range s.amounts {
			most.add(s.tenant, unit, "", nanos)
		}
	}
	w.addTo(waits, w.Tenant, "")
	exceeds := func(key [3]string) bool { return waits[key] > most[key] }
	return w.Requests <= requests && !slices.ContainsFunc(keysOf(waits), exceeds)
}

// checkCustomers checks that no customer pays for the requests of the tenant's other customers.
func (j *judge) checkCustomers(charges []charge, unclear map[string]bool) {
	owed := map[string]int64{}
	for _, s := range j.sales {
		owed[s.customer] += s.amounts[servedUnit]
	}
	billed := map[[2]string]int64{}
	for _, c := range charges {
		if c.unit == servedUnit && c.meter != openMeter && !unclear[tenantOf(c.customer)] {
			billed[[2]string{c.meter, c.customer}] += c.nanos
		}
	}
	for key, nanos := range billed {
		if nanos > owed[key[1]] {
			j.faultf("%v pays for %d requests, and has made %d", key, nanos/one, owed[key[1]]/one)
		}
	}
}

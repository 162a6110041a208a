package billing

import (
	"crypto/sha256"
	"encoding/base32"
	"fmt"
	"slices"
	"time"

	"sluice/conf"
	"sluice/internal/must"
	"sluice/telemetry/usage"
	"sluice/tenant/store"
)

// sealer makes the events of an export.
type sealer struct {
	key    string // of the export in the database
	config *conf.UsageExport
	zone   *time.Location
	now    time.Time
}

// seal is a [store.Sealer].
func (s *sealer) seal(cells, billed []usage.Cell, ids store.BillingIDs) ([]store.UsageEvent, []usage.Cell) {
	var wanted []usage.Cell
	for _, cell := range cells {
		cell.Names = namesFor(cell.Names, s.config)
		cell.Late = false
		if cell.Tenant != "" {
			wanted = append(wanted, cell)
		}
	}
	wanted = usage.Merge(wanted)
	s.deduct(wanted, billed)
	wanted = slices.DeleteFunc(wanted, isEmpty)

	var events []store.UsageEvent
	for len(wanted) > 0 {
		size := 1
		for size < len(wanted) && s.inOneEvent(&wanted[0], &wanted[size], ids) {
			size++
		}
		if e, hasValue := s.eventOf(wanted[:size]); hasValue {
			events = append(events, e)
		}
		wanted = wanted[size:]
	}
	return events, slices.DeleteFunc(billed, isEmpty)
}

func isEmpty(c usage.Cell) bool { return c.IsEmpty() }

// deduct takes from cells the billed amounts of their tenants, units and hours, and takes as much from billed.
func (s *sealer) deduct(cells, billed []usage.Cell) {
	type group struct {
		tenant, unit string
		hour         int64
	}
	groupOf := func(c *usage.Cell) group { return group{c.Tenant, c.Unit, usage.HourStart(c.Start, s.zone)} }
	billedOf := map[group][]*usage.Cell{}
	for i := range billed {
		g := groupOf(&billed[i])
		billedOf[g] = append(billedOf[g], &billed[i])
	}
	if len(billedOf) == 0 {
		return
	}
	// If the setting by has changed, a billed amount fits several cells. It must go to those without an exact match.
	equal := func(a, b string) bool { return a == b }
	equalOrAbsent := func(a, b string) bool { return a == b || a == "" || b == "" }
	for _, agree := range []func(a, b string) bool{equal, equalOrAbsent} {
		for i := range cells {
			c := &cells[i]
			for _, b := range billedOf[groupOf(c)] {
				if agree(c.Key, b.Key) && agree(c.Route, b.Route) && agree(c.Endpoint, b.Endpoint) {
					c.Deduct(b)
				}
			}
		}
	}
}

// inOneEvent reports whether two cells have the same names, hour and customer.
func (s *sealer) inOneEvent(a, b *usage.Cell, ids store.BillingIDs) bool {
	return a.Names == b.Names && usage.HourStart(a.Start, s.zone) == usage.HourStart(b.Start, s.zone) &&
		ids.Index(a.Tenant, a.Last()) == ids.Index(b.Tenant, b.Last())
}

// eventOf returns the event for cells that are in the order of time, and whether the receiver has a use for it. It
// changes the cells.
//
// The event has the time of its last billable request. A later time could be after the end of a subscription, and an
// earlier one before its start.
func (s *sealer) eventOf(cells []usage.Cell) (e store.UsageEvent, hasValue bool) {
	last := cells[0].Last()
	for i := range cells {
		if cells[i].Billable() {
			last = max(last, cells[i].Last())
		}
		cells[i].Start = 0
	}
	sum := &usage.Merge(cells)[0]
	b := body{Tenant: sum.Tenant, Time: min(last, s.now.Unix()), Data: dataOf(sum)}
	if s.config.Type == "stripe" && b.Data.value(s.config.Value) == (usage.Amount{}) {
		return e, false
	}
	// The same usage gets the same id, also from a database that has forgotten the event, and from its copies.
	hash := sha256.Sum256(fmt.Appendf(nil, "%q %q %d %d %s", s.key, b.Tenant, last, sum.Batches, must.JSON(b.Data)))
	return store.UsageEvent{
		ID: base32.StdEncoding.EncodeToString(hash[:])[:idLength], Body: string(must.JSON(b)),
		Tenant: b.Tenant, Stamp: b.Time, Due: s.now.Unix(),
	}, true
}

// idLength is the number of characters in the id of an event: 130 bits.
const idLength = 26

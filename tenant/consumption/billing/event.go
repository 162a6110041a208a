package billing

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"

	"sluice/conf"
	"sluice/telemetry/usage"
	"sluice/tenant/store"
)

// event is a stored event with its body.
type event struct {
	store.UsageEvent
	Data data

	presentID string // the billing id that its tenant has now; set before each try
}

// body has the usage of one tenant in one hour, or in a part of it.
type body struct {
	Tenant string `json:"tenant"`
	Time   int64  `json:"time"` // Unix seconds; when its last billable request ended
	Data   data   `json:"data"`
}

// parseEvent reads the body of a stored event.
func parseEvent(stored *store.UsageEvent) (*event, error) {
	var b body
	if err := json.Unmarshal([]byte(stored.Body), &b); err != nil {
		return nil, fmt.Errorf("read the event %s: %w", stored.ID, err)
	}
	e := &event{UsageEvent: *stored, Data: b.Data}
	e.Tenant = b.Tenant
	e.Stamp = b.Time
	e.Usage = b.Data.cell()
	e.Usage.Tenant = b.Tenant
	e.Usage.Start = b.Time
	return e, nil
}

// data is an event as receivers get it.
type data struct {
	Key      string `json:"key,omitempty"`
	Route    string `json:"route,omitempty"`
	Endpoint string `json:"endpoint,omitempty"`
	usage.Counts
	Served int64        `json:"served"`
	Cost   usage.Amount `json:"cost"`
	Unit   string       `json:"unit"`

	// An event with a limit has no requests and no cost, only the amount beyond that limit.
	Limit   string       `json:"limit,omitempty"`
	Credits usage.Amount `json:"credits"`
	Overage usage.Amount `json:"overage"`
}

// value returns the number with a name of conf.UsageExport.Value.
func (d *data) value(name string) usage.Amount {
	switch name {
	case "cost":
		return d.Cost
	case usage.Overage:
		return d.Overage
	}
	return usage.Amount{Whole: map[string]int64{
		"served": d.Served, "requests": d.Requests, "bytes_in": d.BytesIn, "bytes_out": d.BytesOut,
	}[name]}
}

// dataOf returns the data of the event for a cell.
func dataOf(c *usage.Cell) data {
	kind, limit, unit := usage.Reserve(c.Unit)
	d := data{
		Key: c.Key, Route: c.Route, Endpoint: c.Endpoint, Counts: c.Counts, Served: c.Served(),
		Unit: cmp.Or(unit, usage.PlainUnit), Limit: limit,
	}
	switch kind {
	case usage.Credits:
		d.Credits = c.Cost
	case usage.Overage:
		d.Overage = c.Cost
	default:
		d.Cost = c.Cost
	}
	return d
}

// cell is the reverse of dataOf.
func (d *data) cell() usage.Cell {
	c := usage.Cell{
		Names:  usage.Names{Key: d.Key, Route: d.Route, Endpoint: d.Endpoint, Unit: d.Unit},
		Counts: d.Counts, Cost: d.Cost,
	}
	switch {
	case d.Credits != usage.Amount{}:
		c.Unit = usage.ReserveUnit(usage.Credits, d.Limit, d.Unit)
		c.Cost = d.Credits
	case d.Limit != "":
		c.Unit = usage.ReserveUnit(usage.Overage, d.Limit, d.Unit)
		c.Cost = d.Overage
	}
	return c
}

// namesFor returns the names by which an export divides its events. The tenant is empty for requests that it leaves
// out.
func namesFor(n usage.Names, c *conf.UsageExport) usage.Names {
	if _, isDetail := usage.DetailOf(n.Unit); isDetail {
		return usage.Names{}
	}
	kind, limit, unit := usage.Reserve(n.Unit)
	unit, only := cmp.Or(unit, usage.PlainUnit), c.Unit
	if c.Value == "cost" { // one number cannot have two units
		only = cmp.Or(only, usage.PlainUnit)
	}
	otherUnit := only != "" && unit != only
	otherLimit := c.Limit != "" && limit != c.Limit
	if otherUnit || otherLimit {
		return usage.Names{}
	}
	n.Unit = unit
	if kind != "" {
		n.Unit = usage.ReserveUnit(kind, limit, unit)
	}
	if !slices.Contains(c.By, "key") {
		n.Key = ""
	}
	if !slices.Contains(c.By, "route") {
		n.Route = ""
	}
	if !slices.Contains(c.By, "endpoint") {
		n.Endpoint = ""
	}
	return n
}

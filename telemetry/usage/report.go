package usage

import "time"

// Report is the result of a [Query].
type Report struct {
	Tenant   string    `json:"tenant,omitempty"` // if the report is about one
	From     time.Time `json:"from"`
	To       time.Time `json:"to"`
	TimeZone string    `json:"time_zone"`
	By       []string  `json:"by"`
	Rows     []Row     `json:"rows"` // in the order of their names and times
	Total    Sums      `json:"total"`

	// Customers has the tenants of the report that have a name or a billing id, when the query asks for them.
	Customers map[string]Customer `json:"customers,omitempty"`

	// Tiers then has the present tier of each tenant.
	Tiers map[string]string `json:"tiers,omitempty"`
	// LimitUnits has the unit of each limit with credits or overage.
	LimitUnits map[string]string `json:"limit_units,omitempty"`

	// ClosedUntil is the end of the last closed hour. Closed hours get only late additions.
	ClosedUntil time.Time `json:"closed_until,omitzero"`
	// Late is the number of requests that were added to closed hours. They are in Rows unless the query is AsClosed.
	Late  int64  `json:"late"`
	Notes []Note `json:"notes"` // empty: nothing is known to be missing
}

// Customer is who pays for the usage of a tenant.
type Customer struct {
	Name      string `json:"name,omitempty"`
	BillingID string `json:"billing_id,omitempty"`
}

// FormerCustomer had the id of a tenant until it was deleted.
type FormerCustomer struct {
	Customer
	Deleted time.Time `json:"deleted"`
}

// Row has the requests with the same values of the report's dimensions.
type Row struct {
	Of []string `json:"of"` // in the order of By; "": the requests have none
	Sums

	// Former is set in a report with customers, for usage from before the tenant was deleted.
	Former *FormerCustomer `json:"former,omitempty"`

	ofModels Costs // in a report by model: the part of Cost that the rows of models show instead
}

// Sums are the counts of some requests, and what they cost.
type Sums struct {
	Counts
	Cost Costs `json:"cost"`

	// What the requests took beyond their limits, by the name of the limit and in its unit.
	Credits Costs `json:"credits,omitempty"`
	Overage Costs `json:"overage,omitempty"`
	// ByTier has them by the tier that the tenant had then, except for those that earlier versions have counted.
	ByTier map[string]Reserves `json:"by_tier,omitempty"`

	// The part of Cost that is estimated because responses did not say it, and the number of these requests.
	Estimated         Costs `json:"estimated,omitempty"`
	EstimatedRequests int64 `json:"estimated_requests,omitempty"`
	// Unbilled is what requests that were not served would have cost. It is no part of Cost.
	Unbilled Costs `json:"unbilled,omitempty"`
	// Fixed is the fixed cost of served requests whose measured cost has the same unit. It is no part of Cost.
	Fixed Costs `json:"fixed,omitempty"`
	// Tokens has those of the served requests, by the name of the language model.
	Tokens map[string]Tokens `json:"tokens,omitempty"`
}

// addCost adds the amount of a cell with this unit.
func (s *Sums) addCost(cellUnit string, a Amount) {
	switch kind, limit, _ := Reserve(cellUnit); kind {
	case Credits:
		s.Credits.add(limit, a)
	case Overage:
		s.Overage.add(limit, a)
	default:
		s.Cost.add(cellUnit, a)
	}
}

// Add adds the numbers of a cell.
func (s *Sums) Add(c *Cell) {
	s.add(&c.Counts)
	if d, isDetail := DetailOf(c.Unit); isDetail {
		s.addDetail(d, c.Cost)
		return
	}
	s.addCost(c.Unit, c.Cost)
}

func (s *Sums) addSums(more *Sums) {
	s.add(&more.Counts)
	for _, c := range more.Cost {
		s.addCost(c.unit, c.amount) // an earlier version reports reserves as units
	}
	for _, c := range more.Credits {
		s.Credits.add(c.unit, c.amount)
	}
	for _, c := range more.Overage {
		s.Overage.add(c.unit, c.amount)
	}
	for tier, inTier := range more.ByTier {
		for _, reserve := range []string{Credits, Overage} {
			for _, c := range *inTier.of(reserve) {
				s.addInTier(reserve, c.unit, tier, c.amount)
			}
		}
	}
	for _, c := range more.Estimated {
		s.Estimated.add(c.unit, c.amount)
	}
	s.EstimatedRequests = sum(s.EstimatedRequests, more.EstimatedRequests)
	for _, c := range more.Unbilled {
		s.Unbilled.add(c.unit, c.amount)
	}
	for _, c := range more.Fixed {
		s.Fixed.add(c.unit, c.amount)
	}
	for model, t := range more.Tokens {
		s.addTokens(model, t)
	}
}

// Note says what may be missing in a report, or counted at another time.
type Note struct {
	Kind string    `json:"kind"`
	Node string    `json:"node,omitempty"`
	Time time.Time `json:"time,omitzero"`
	Text string    `json:"text"`
}

// Kinds of notes.
const (
	NoteKilled   = "killed"   // a node ended without writing its last seconds
	NoteSilent   = "silent"   // a node has stopped writing, or does not respond
	NoteLost     = "lost"     // a node could not keep counts
	NoteRestored = "restored" // nodes have written usage again after a restore of the database
	NoteCloned   = "cloned"   // the database of a node is a copy of another node's
	NoteRounded  = "rounded"  // the range was moved to whole hours
	NoteUnsent   = "unsent"   // an export has tried events, and not sent them
	NoteExpired  = "expired"  // the range begins before what is kept
	NoteCoarse   = "coarse"   // what is kept does not begin and end where the report's periods do
	NoteSeparate = "separate" // the nodes have no common database

	NoteSentLate  = "sent_late" // an export has sent events so late that their invoice may have been final
	NoteEstimated = "estimated" // some responses did not say their cost
)

package usage

import "strings"

// Detail says more about requests that another cell counts. Like a reserve, it has a cell of its own, without requests
// and with a unit that describes it. Its amount is never added to a cost, and never billed as one.
type Detail struct {
	Kind  string
	Unit  string // of the amount, if that is a cost; "": PlainUnit
	Model string // the language model that the amount belongs to; "": none
}

// Kinds of details.
const (
	DetailEstimated         = "estimated"          // the part of a cost that no response has said
	DetailEstimatedRequests = "estimated_requests" // the number of requests with such a cost
	DetailUnbilled          = "unbilled"           // what requests that were not served would have cost
	DetailFixed             = "fixed"              // the fixed cost of requests whose measured cost has the same unit
	DetailModelCost         = "cost"               // the part of a cost that is for the tokens of one model

	// Numbers of tokens.
	DetailInput      = "input"
	DetailCacheRead  = "cache_read"
	DetailCacheWrite = "cache_write"
	DetailOutput     = "output"
)

// detailMark begins the name of a limit that cannot exist. A detail is stored as the credits of such a limit, because
// versions that do not know details bill the amount of every other kind of cell.
const detailMark = "#"

// CellUnit returns the unit of the cells that count the detail.
func (d Detail) CellUnit() string { return ReserveUnit(Credits, detailMark+d.Kind+":"+d.Model, d.Unit) }

// DetailOf returns the detail that cells with this unit count. Call it before [Reserve], which takes them for credits.
func DetailOf(cellUnit string) (d Detail, isDetail bool) {
	_, limit, unit := Reserve(cellUnit)
	description, isDetail := strings.CutPrefix(limit, detailMark)
	if !isDetail {
		return Detail{}, false
	}
	kind, model, _ := strings.Cut(description, ":")
	return Detail{Kind: kind, Unit: unit, Model: model}, true
}

// Tokens are those of a language model, by kind. No token is in two of the numbers.
type Tokens struct {
	Input      int64 `json:"input"`
	CacheRead  int64 `json:"cache_read"`
	CacheWrite int64 `json:"cache_write"`
	Output     int64 `json:"output"`
}

func (t Tokens) plus(more Tokens) Tokens {
	return Tokens{
		Input:      sum(t.Input, more.Input),
		CacheRead:  sum(t.CacheRead, more.CacheRead),
		CacheWrite: sum(t.CacheWrite, more.CacheWrite),
		Output:     sum(t.Output, more.Output),
	}
}

// AllTokens returns the tokens of all models together.
func (s *Sums) AllTokens() (all Tokens) {
	for _, t := range s.Tokens {
		all = all.plus(t)
	}
	return all
}

func (s *Sums) addTokens(model string, more Tokens) {
	if s.Tokens == nil {
		s.Tokens = map[string]Tokens{}
	}
	s.Tokens[model] = s.Tokens[model].plus(more)
}

// addDetail adds the amount of a detail. It ignores the kinds of later versions.
func (s *Sums) addDetail(d Detail, a Amount) {
	if reserve, limit, tier, found := d.tier(); found {
		s.addInTier(reserve, limit, tier, a)
	}
	switch d.Kind {
	case DetailEstimated:
		s.Estimated.add(d.Unit, a)
	case DetailEstimatedRequests:
		s.EstimatedRequests = sum(s.EstimatedRequests, a.Whole)
	case DetailUnbilled:
		s.Unbilled.add(d.Unit, a)
	case DetailFixed:
		s.Fixed.add(d.Unit, a)
	case DetailInput:
		s.addTokens(d.Model, Tokens{Input: a.Whole})
	case DetailCacheRead:
		s.addTokens(d.Model, Tokens{CacheRead: a.Whole})
	case DetailCacheWrite:
		s.addTokens(d.Model, Tokens{CacheWrite: a.Whole})
	case DetailOutput:
		s.addTokens(d.Model, Tokens{Output: a.Whole})
	}
}

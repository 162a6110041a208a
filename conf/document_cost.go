package conf

import (
	"cmp"
	"strconv"
	"strings"

	"sluice/internal/decimal"
)

// What requests cost. docs/guides/cost.md has examples.

// Cost is what a request costs: a fixed number, or what its response says.
type Cost struct {
	// Fixed cost of each request. With from, it is added to the reported cost. Absent: 0.
	Each int64 `yaml:"each" short:"true" min:"0" max:"2147483647"`

	// Where the response reports its cost: usage (the tokens that an LLM provider reports), header:NAME (a header or
	// trailer), json:PATH (a JSON member, such as json:meta.rows), or bytes (the size of the body sent to the client).
	// Absent: only the fixed cost.
	From string `yaml:"from"`

	// Name of the unit of cost, such as credits or USD. Absent: tokens for usage, bytes for bytes, otherwise units.
	Unit string `yaml:"unit"`

	// Decimal places with which a route's limit counts the unit. Each place divides the largest budget, 2147483647, by
	// ten. Absent: 4 for a currency (three capital letters), otherwise 0.
	Decimals *int `yaml:"decimals" min:"0" max:"9"`

	// Price of the reported amount, in the unit. With prices, it applies to models that are not listed. Absent: 1; with
	// prices, the highest of them.
	Price *Amount `yaml:"price"`

	// With from: usage, the prices by model. A name may end in *.
	Prices map[string]Prices `yaml:"prices"`

	// The quantity that a price is for, such as 1_000_000 tokens. Absent: 1.
	Per int64 `yaml:"per" min:"1" max:"1000000000000"`

	// The amount reserved until the response ends. recent: the cost of the caller's recent requests, or the rest of the
	// budget. max_tokens: the request's highest possible cost, with from: usage. A number: that amount of the unit.
	// With max_tokens or a number, a request is rejected if the amount does not fit. Absent: recent.
	Hold string `yaml:"hold"`

	// With from: whether the reported cost also counts against request limits, such as quotas. If false, they count
	// each request as one, and only budgets count the cost. Absent: true, unless the unit has decimals.
	Quota *bool `yaml:"quota" json:",omitempty"`
}

// Prices are those of a language model.
type Prices struct {
	// Price of tokens of the prompt.
	Input Amount `yaml:"input" need:"true"`

	// Price of tokens of the response, including reasoning. Absent: 0.
	Output Amount `yaml:"output"`

	// Price of prompt tokens that were read from the cache. Absent: same as input.
	CacheRead *Amount `yaml:"cache_read"`

	// Price of prompt tokens that were written to the cache. Absent: same as input.
	CacheWrite *Amount `yaml:"cache_write"`

	// Price of prompt tokens that were written to Anthropic's one-hour cache. Absent: cache_write; if that is above
	// input, at least twice input.
	CacheWrite1h *Amount `yaml:"cache_write_1h" json:",omitempty"`
}

// Kinds of Cost.From, and words of Cost.Hold.
const (
	FromUsage  = "usage"
	FromHeader = "header"
	FromJSON   = "json"
	FromBytes  = "bytes"

	HoldRecent    = "recent"
	HoldMaxTokens = "max_tokens"
)

// Source returns the kind of From, and the name of its header or the path of its member.
func (c *Cost) Source() (kind, name string) {
	kind, name, _ = strings.Cut(c.From, ":")
	return kind, strings.TrimSpace(name)
}

// Unit is what a limit counts. The zero Unit is requests.
type Unit struct {
	Name     string
	Decimals uint8 // the limiter counts steps of so many decimal places
}

// Text returns so many steps with the name of the unit, such as 1.25 USD.
func (u Unit) Text(steps int64) string {
	return decimal.String(steps, u.Decimals) + " " + cmp.Or(u.Name, "requests")
}

// Counts returns the unit of the cost.
func (c *Cost) Counts() Unit {
	if c.From == "" {
		return Unit{}
	}
	u := Unit{Name: cmp.Or(c.Unit, map[string]string{FromUsage: "tokens", FromBytes: "bytes"}[c.From], "units")}
	switch {
	case c.Decimals != nil:
		u.Decimals = uint8(*c.Decimals)
	case len(u.Name) == 3 && strings.Trim(u.Name, "ABCDEFGHIJKLMNOPQRSTUVWXYZ") == "":
		u.Decimals = 4
	}
	return u
}

// LimitCost returns what a request takes from the limit that is enforced on the route, which may be a tenant's own.
func (r *Route) LimitCost() *Cost {
	if r.ShadowLimit() != nil {
		return r.QuotaCost()
	}
	return r.WrittenLimitCost()
}

// WrittenLimitCost returns what a request takes from the route's limit, whatever its mode.
func (r *Route) WrittenLimitCost() *Cost {
	switch {
	case r.Limit != nil && r.Limit.Cost != nil:
		return r.Limit.Cost
	case r.limitsFreeRequests():
		return &Cost{Each: 1}
	case r.Limit != nil && r.Limit.Budget != 0:
		return &r.Cost
	}
	return r.QuotaCost()
}

// limitsFreeRequests reports whether the route has a limit, and no cost that this limit could count.
func (r *Route) limitsFreeRequests() bool {
	return r.Limit != nil && r.Cost.Each == 0 && r.Cost.From == "" && !r.MCP.hasCosts()
}

// LimitHasOwnCost reports whether the route's limit ignores the cost of the route and of its MCP messages.
func (r *Route) LimitHasOwnCost() bool {
	return r.limitsFreeRequests() || (r.Limit != nil && r.Limit.Cost != nil)
}

// QuotaCost returns what a request takes from the limits of requests, such as the tenant's quota.
func (r *Route) QuotaCost() *Cost {
	c := &r.Cost
	inQuota := c.Counts().Decimals == 0
	if c.Quota != nil {
		inQuota = *c.Quota
	}
	if c.From == "" || inQuota {
		return c
	}
	return &Cost{Each: 1}
}

// MeteredCost returns the cost of the route that comes from the response, which budgets count. It may have no From.
func (r *Route) MeteredCost() *Cost {
	if r.Cost.From != "" {
		return &r.Cost
	}
	return r.LimitCost()
}

// Amount is a number that is not negative, and may have a fraction.
type Amount float64

// maxAmount is below the numbers that float64 no longer counts exactly.
const maxAmount = 1e15

// UnmarshalText implements encoding.TextUnmarshaler.
func (a *Amount) UnmarshalText(text []byte) error {
	n, err := strconv.ParseFloat(strings.ReplaceAll(string(text), "_", ""), 64)
	if err != nil || !(n >= 0 && n <= maxAmount) {
		return wrongText(string(text), "is not an amount",
			"write a number from 0 on without a unit, such as 20, 0.15 or 1_000_000")
	}
	*a = Amount(n)
	return nil
}

// MarshalText implements encoding.TextMarshaler.
func (a Amount) MarshalText() ([]byte, error) { return []byte(a.String()), nil }

func (a Amount) String() string { return strconv.FormatFloat(float64(a), 'f', -1, 64) }

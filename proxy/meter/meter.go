package meter

import (
	"cmp"
	"io"
	"math"
	"net/http"
	"strconv"
	"strings"

	"sluice/conf"
	"sluice/internal/decimal"
	"sluice/internal/memory"
	"sluice/proxy/wire/coding"
)

// Meter measures the cost of the requests of one route. Any goroutine may use it.
type Meter struct {
	kind         string   // conf.FromUsage and so on
	header       string   // its canonical name
	path         []string // of the member
	decimals     uint8
	each         float64
	per          float64
	price        tokens            // for models without their own; without tokens, input is the price
	models       map[string]tokens // prices by name or pattern
	holdMost     bool              // see conf.HoldMaxTokens
	hold         float64           // 0: it is not fixed
	hasFreeModel bool              // all prices of some model are 0
	hasDefault   bool              // price is not merely the highest of the models
	hasPrice     bool              // it is configured, so responses count things and not the unit
	recent       recent
}

// New compiles a valid cost that comes from the response.
func New(c *conf.Cost) *Meter {
	kind, name := c.Source()
	m := &Meter{
		kind: kind, header: http.CanonicalHeaderKey(name), path: strings.Split(name, "."), decimals: c.Counts().Decimals,
		each: float64(c.Each), per: float64(max(1, c.Per)), holdMost: c.Hold == conf.HoldMaxTokens,
		models: make(map[string]tokens, len(c.Prices)), hasPrice: c.Price != nil || c.Per > 1,
	}
	var fixed conf.Amount
	_ = fixed.UnmarshalText([]byte(c.Hold)) // a word leaves it at 0
	m.hold = float64(fixed)
	for model, p := range c.Prices {
		t := pricesFrom(p)
		m.models[model] = t
		m.price = m.price.max(t)
		m.hasFreeModel = m.hasFreeModel || t == tokens{}
	}
	if c.Price != nil || len(c.Prices) == 0 {
		p := float64(*cmp.Or(c.Price, new(conf.Amount(1))))
		m.price = tokens{p, p, p, p, p}
		m.hasDefault = true
		m.hasFreeModel = m.hasFreeModel || p == 0
	}
	return m
}

// ReadsPrompt reports whether Begin has a use for the request's body.
func (m *Meter) ReadsPrompt() bool { return m.kind == conf.FromUsage }

// Request is what is known of a request before its response.
type Request struct {
	Caller  uint64 // a hash of who sends it
	Method  string
	Path    string
	Upgrade bool           // it asks for another protocol, such as WebSocket
	Body    []byte         // as much of it as has been read, decompressed
	Length  int64          // of the whole body, if that is known
	Memory  memory.Account // pays for decompressing the response
}

// Reading follows one request. One goroutine uses it, and must call End.
type Reading struct {
	m          *Meter
	caller     uint64
	account    memory.Account
	prompt     prompt
	promptRead int64         // how many bytes of the body Begin has got
	whole      *promptReader // see WholePrompt
	free       bool          // it gets a response that was paid for when it was made
	gratis     bool          // see Free
	managing   bool          // its path is one at which no model runs
	upgrade    bool

	status       int  // 0: the service has not responded
	isText       bool // by its Content-Type
	body         body
	decompressor *decompressor // nil: the body is not compressed
	usage        usage
	quantity     float64
	said         bool // the response has said quantity

	cost      Cost    // of the responses that have ended
	responses int     // on a WebSocket
	exact     float64 // the amount of these
}

// Begin begins to follow a request.
func (m *Meter) Begin(req Request) *Reading {
	r := &Reading{m: m, caller: req.Caller, account: req.Memory}
	if m.kind == conf.FromUsage {
		r.prompt, r.promptRead = readPrompt(&req), int64(len(req.Body))
		r.upgrade = req.Upgrade
		r.free = (fetches(req.Method) && !req.Upgrade) || (changesStored(req.Path) && !r.prompt.asks)
		r.managing = runsNoModel(req.Path)
		freeModel := r.prompt.model != "" && m.pricesOf(r.prompt.model) == tokens{}
		r.gratis = m.isFree(req, freeModel)
	}
	return r
}

const (
	// firstPart is the part of a limit that a request holds while nothing is known of its route.
	firstPart = 100
	// firstOutput is the tokens of a response that are expected then.
	firstOutput = 1024
	// assumedMaxTokens stands for a max_tokens that a request does not have.
	assumedMaxTokens = 4096
)

// Hold returns how many steps of the unit to hold under a limit of so many. whole says that the request must not be
// admitted with fewer.
func (r *Reading) Hold(limit int64) (steps int64, whole bool) {
	m := r.m
	var amount float64
	switch usual := m.recent.of(r.caller); {
	case r.free || r.upgrade: // each response on a WebSocket is charged when it ends
	case m.hold > 0:
		return m.steps(m.hold), true
	case m.holdMost:
		return m.steps(m.each + r.most(cmp.Or(r.prompt.maxTokens, assumedMaxTokens))), true
	case usual.known:
		amount = r.promptAmount() + usual.mean + usual.deviation
	case m.kind == conf.FromUsage:
		amount = r.promptAmount() + m.amount(tokens{output: firstOutput}, m.pricesOf(r.prompt.model))
	default:
		amount = decimal.Float(limit, m.decimals) / firstPart
	}
	if r.prompt.maxTokens > 0 {
		amount = min(amount, r.most(r.prompt.maxTokens))
	}
	return m.steps(m.each + amount), false
}

// steps rounds an amount up to steps of the unit, at least one.
func (m *Meter) steps(amount float64) int64 {
	return int64(min(max(1, math.Ceil(decimal.Steps(amount, m.decimals))), maxQuantity))
}

// promptAmount is what the prompt probably costs; 0 without one.
func (r *Reading) promptAmount() float64 {
	return r.m.amount(tokens{input: ceilTokens(r.prompt.bytes)}, r.m.pricesOf(r.prompt.model))
}

// most is the most that the request can cost: no token is shorter than a byte.
func (r *Reading) most(maxTokens float64) float64 {
	p := r.m.pricesOf(r.prompt.model)
	p.input = max(p.input, p.cacheRead, p.cacheWrite)
	if r.prompt.longCache {
		p.input = max(p.input, p.longWrite)
	}
	return r.m.amount(tokens{input: r.prompt.bytes, output: maxTokens * r.prompt.choices}, p)
}

// ReadsBody reports whether the cost is in the body of the response.
func (r *Reading) ReadsBody() bool { return r.m.kind == conf.FromJSON || r.m.kind == conf.FromUsage }

// Head takes the head of the service's response. It returns the writer for the body as the service sends it, or nil
// when that is of no interest. The writer never fails.
func (r *Reading) Head(status int, h http.Header) io.Writer {
	r.status = status
	mediaType := h.Get("Content-Type")
	r.isText = strings.HasPrefix(mediaType, "text/plain") || strings.HasPrefix(mediaType, "text/event-stream")
	if r.upgrade && status != http.StatusSwitchingProtocols {
		r.free = true // it is a GET like any other
	}
	switch r.m.kind {
	case conf.FromHeader:
		r.readField(h)
		return nil
	case conf.FromJSON:
		r.body.onValue = r.readMember
	case conf.FromUsage:
		r.body.onValue = r.readUsage
	}
	if r.body.onValue == nil || r.free {
		return nil
	}
	// Clients ignore a name that is no compression, such as none or utf-8.
	if c := coding.Named(h.Get("Content-Encoding")); c != coding.Identity && c != coding.Unknown {
		length, _ := strconv.ParseInt(h.Get("Content-Length"), 10, 64) // 0 without one
		r.decompressor = &decompressor{
			coding: c, length: length, to: onceOnly{next: &r.body}, memory: r.account.Reservation(),
		}
		return r.decompressor
	}
	return &r.body
}

func (r *Reading) readField(h http.Header) {
	if values := h[r.m.header]; len(values) > 0 {
		if n, ok := quantity(strings.TrimSpace(values[len(values)-1])); ok {
			r.quantity, r.said = n, true
		}
	}
}

func (r *Reading) readUsage(s *scanner) {
	r.body.hasMembers = true
	r.usage.readMember(s, r.body.form == events)
}

func (r *Reading) readMember(s *scanner) {
	if s.at(r.m.path...) {
		if n, ok := s.number(); ok {
			r.quantity, r.said = n, true
		}
	}
}

// Said returns the cost in steps of the unit, rounded down, if the response has said it already.
func (r *Reading) Said() (steps int64, ok bool) {
	amount := r.m.each + r.m.amount(tokens{input: r.quantity}, r.m.price)
	return int64(min(decimal.Steps(amount, r.m.decimals), maxQuantity)), r.said
}

// Outcome is how a request has ended.
type Outcome struct {
	Sent     bool // to a service, or that was tried
	Complete bool // the whole response has passed
	Left     bool // the client has not waited for that
	Relayed  bool // the client has got the head of the service's response, with a status below 500
	Bytes    int64
	Trailer  http.Header
}

// Cost is what a request has cost.
type Cost struct {
	Amount    float64 // in the unit
	Steps     int64   // for limits, including those that a Socket has returned
	Estimated bool
	Estimate  float64 // the part of Amount that is
	Missing   bool    // a complete and successful response did not say it
	Delivered bool    // it was measured in a response that has reached the client, at least in part
	Models    []ModelUse
	Unpriced  string // a model for which the prices are a guess; "": none
}

// succeeded reports whether the service has responded with success.
func (r *Reading) succeeded() bool { return r.status > 0 && r.status < 300 }

// End returns the cost.
func (r *Reading) End(o Outcome) Cost {
	if r.decompressor != nil {
		r.decompressor.end()
	}
	if !o.Sent {
		return Cost{}
	}
	m, c := r.m, &r.cost
	r.useWholePrompt()
	r.measure(o)
	c.Delivered = r.delivered(o)
	c.Missing = c.Estimated && o.Complete
	// An estimate of money is made from the average, so it must not become a part of it.
	teaches := !c.Estimated || m.kind == conf.FromUsage || m.decimals == 0
	if r.succeeded() && o.Complete && teaches && !r.free && !r.upgrade {
		m.recent.learn(r.caller, max(0, c.Amount-r.promptAmount()))
	}
	if r.gratis && c.Amount > 0 {
		m.recent.distrust(r.caller)
	}
	if c.Estimated {
		c.Estimate = rounded(c.Amount - r.exact)
	}
	c.Amount = min(m.each+c.Amount, maxQuantity)
	c.Steps += m.wholeSteps(r.caller, max(0, c.Amount-r.exact))
	c.Amount = rounded(c.Amount)
	return *c
}

// measure adds to r.cost what the response has cost.
func (r *Reading) measure(o Outcome) {
	m, c := r.m, &r.cost
	// Errors and redirects cost only what they say. So does a service that fails to respond.
	abandoned := r.status == 0 && o.Left
	worked := r.succeeded() || abandoned
	if m.kind == conf.FromHeader {
		r.readField(o.Trailer)
	}
	switch {
	case r.free:
	case m.kind == conf.FromBytes:
		if r.status > 0 {
			c.Amount = m.amount(tokens{input: float64(o.Bytes)}, m.price)
		}
	case m.kind == conf.FromUsage && r.status == http.StatusSwitchingProtocols:
		r.endSocket()
	case m.kind == conf.FromUsage:
		if worked || r.usage.reported {
			r.endUsage(o.Complete)
		}
	case r.said:
		c.Amount = m.amount(tokens{input: r.quantity}, m.price)
	case worked:
		c.Amount, c.Estimated = r.unsaidAmount(o), true
	}
}

// delivered reports whether the client has got something that the cost was measured in. A head alone is not enough,
// and neither is an estimate that rests only on the request.
func (r *Reading) delivered(o Outcome) bool {
	if !o.Relayed || o.Bytes == 0 || r.status >= http.StatusInternalServerError {
		return false
	}
	switch r.m.kind {
	case conf.FromBytes:
		return true
	case conf.FromUsage:
		return r.usage.reported || r.hasText()
	}
	return r.said
}

// unsaidAmount estimates the cost of a response that lacks its number. That is a quantity of 1, unless the unit has
// decimals: a service that reports dollars means much less than one. A client that leaves pays the usual amount, or
// leaving would be a way to pay less.
func (r *Reading) unsaidAmount(o Outcome) float64 {
	m := r.m
	one := m.amount(tokens{input: 1}, m.price)
	usual := m.recent.of(r.caller)
	switch {
	case m.decimals == 0 && o.Left:
		return max(one, usual.mean)
	case m.decimals == 0:
		return one
	case usual.known && o.Left:
		return usual.mean
	case usual.known:
		return min(one, usual.mean)
	case m.hasPrice && o.Complete:
		return one
	}
	return min(one, decimal.Float(1, m.decimals))
}

// wholeSteps returns an amount as whole steps of the unit, and carries the fraction over to the caller's next one.
func (m *Meter) wholeSteps(caller uint64, amount float64) int64 {
	return m.recent.whole(caller, min(decimal.Steps(amount, m.decimals), maxQuantity))
}

// rounded returns an amount without the noise of binary fractions.
func rounded(amount float64) float64 {
	if amount >= 1e6 {
		return amount
	}
	return math.Round(amount*1e9) / 1e9
}

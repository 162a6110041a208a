package meter

import (
	"cmp"
	"slices"
)

// bytesPerToken is what OpenAI gives as a rule of thumb for English text.
const bytesPerToken = 4

func ceilTokens(bytes float64) float64 {
	return float64((int64(bytes) + bytesPerToken - 1) / bytesPerToken)
}

// ModelUse is what one language model has done for a request.
type ModelUse struct {
	Name                                 string
	Input, CacheRead, CacheWrite, Output float64 // tokens
	Amount                               float64 // their part of the cost
}

const (
	// unknownModel is the name of a model that no response has named, and of those beyond maxModels.
	unknownModel = "unknown"
	// maxModels is how many models of one request are told apart.
	maxModels = 16
)

// addRun adds the cost of so many tokens of a model to r.cost. model is the name in the response, or empty.
func (r *Reading) addRun(model string, t tokens) {
	if t == (tokens{}) {
		return
	}
	c := &r.cost
	prices, known := r.m.pricesOfRun(model, r.prompt.model)
	amount := r.m.amount(t, prices)
	c.Amount += amount
	if r.succeeded() { // otherwise a caller could fill reports with names
		model = cmp.Or(model, r.prompt.model)
	}
	model = cmp.Or(model, unknownModel)
	if !known {
		c.Unpriced = model
	}
	if len(c.Models) >= maxModels {
		model = unknownModel
	}
	i := slices.IndexFunc(c.Models, func(u ModelUse) bool { return u.Name == model })
	if i < 0 {
		i = len(c.Models)
		c.Models = append(c.Models, ModelUse{Name: model})
	}
	use := &c.Models[i]
	use.Input += t.input
	use.CacheRead += t.cacheRead
	use.CacheWrite += t.cacheWrite + t.longWrite
	use.Output += t.output
	use.Amount += amount
}

// addResponse adds the cost of the response that r.usage has read, in which the model has had the tokens t.
func (r *Reading) addResponse(t tokens) {
	u := &r.usage
	for i := range u.iterations {
		one := &u.iterations[i]
		own := one.tokens()
		r.addRun(cmp.Or(one.model, u.model), own)
		t = t.beyond(own)
	}
	r.addRun(u.model, t)
}

// endUsage adds the cost of a response that has ended. What it has not said is estimated from the prompt and the text.
func (r *Reading) endUsage(complete bool) {
	u, p := &r.usage, &r.prompt
	t := u.tokens()
	lacksOutput := u.behind || (u.pieces > 0 && t.output == 0)
	if u.reported && (complete || !lacksOutput) {
		r.addResponse(t)
		return
	}
	hasNumbers := t != tokens{}
	if !hasNumbers && r.ranNoModel(complete) {
		return
	}
	r.cost.Estimated = true
	isStream := r.body.data > 0
	if !hasNumbers && !isStream && !p.asks && u.model == "" {
		return // nothing shows that a model has run
	}
	if t.input+t.cacheRead+t.cacheWrite+t.longWrite == 0 {
		t.input = ceilTokens(p.bytes)
	}
	t.output = max(t.output, r.generatedTokens())
	if p.background { // the model goes on without the client
		t.output = max(t.output, min(cmp.Or(p.maxTokens, assumedMaxTokens), assumedMaxTokens))
	}
	r.addResponse(t)
}

// generatedTokens estimates the tokens of the generated text. In a format that is not known, that is all text.
func (r *Reading) generatedTokens() float64 {
	u, b := &r.usage, &r.body
	switch {
	case u.pieces > 0:
		return max(u.pieces, ceilTokens(u.textBytes))
	case r.isText && b.form != plainJSON && !b.hasMembers:
		return ceilTokens(float64(cmp.Or(b.data, b.all)))
	}
	return max(float64(b.events), ceilTokens(u.otherBytes))
}

// hasText reports whether the response has brought generated text: in a known member, as prose in another one, or as
// events that are no JSON. Pings and the events that open a stream have none.
func (r *Reading) hasText() bool {
	u, b := &r.usage, &r.body
	return u.pieces > 0 || u.otherBytes > 0 || (b.data > 0 && !b.hasMembers)
}

// ranNoModel reports whether a response without numbers is known to be the work of no model.
func (r *Reading) ranNoModel(complete bool) bool {
	u := &r.usage
	if r.prompt.background {
		return false
	}
	if r.managing && r.body.data == 0 { // events are written by a model, whatever the path
		return true
	}
	return u.pieces == 0 && u.noModel && (complete || u.model == "")
}

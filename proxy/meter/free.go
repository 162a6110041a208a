package meter

import (
	"net/http"
	"strings"

	"sluice/conf"
)

// Free reports whether the request is known to cost nothing. If its response says otherwise, End returns that cost.
func (r *Reading) Free() bool { return r.gratis }

// MayBeFree reports whether a request with this head is free with some body.
func (m *Meter) MayBeFree(req Request) bool {
	return m.kind == conf.FromUsage && m.isFree(req, m.hasFreeModel)
}

// isFree reports whether a request to a language model costs nothing. freeModel says that its model has no price.
func (m *Meter) isFree(req Request, freeModel bool) bool {
	switch {
	case m.each > 0 || req.Upgrade: // a model can generate over a WebSocket
		return false
	case fetches(req.Method):
		return true
	}
	// A service may read path and model in another way, or fall back to a model with a price. So a caller cannot use
	// these again once such a request has cost something.
	return (freeModel || countsTokens(req.Path)) && m.recent.trusts(req.Caller)
}

// fetches reports whether requests with a method generate nothing new.
func fetches(method string) bool {
	return method == http.MethodGet || method == http.MethodHead || method == http.MethodDelete
}

// countsTokens reports whether a path is the one at which Anthropic or OpenAI count the tokens of a prompt.
func countsTokens(path string) bool {
	return strings.HasSuffix(path, "/messages/count_tokens") || strings.HasSuffix(path, "/responses/input_tokens")
}

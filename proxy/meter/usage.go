package meter

import (
	"bytes"
	"cmp"
)

// bytesPerToken is what OpenAI gives as a rule of thumb for English text.
const bytesPerToken = 4

// tokens are those of one request to a language model. No token is in two of the numbers.
type tokens struct{ input, cacheRead, cacheWrite, output float64 }

// max returns the larger of each number.
func (t tokens) max(o tokens) tokens {
	return tokens{
		max(t.input, o.input), max(t.cacheRead, o.cacheRead), max(t.cacheWrite, o.cacheWrite), max(t.output, o.output),
	}
}

// prompt is what a request to a language model says about its cost.
type prompt struct {
	model      string
	bytes      float64 // of its text
	maxTokens  float64 // of each choice; 0: it does not say
	choices    float64
	background bool // the model answers later, to another request
}

// mediaBytes is the length of the text as which a picture, a sound or a file counts.
const mediaBytes = 4 << 10

// readPrompt reads a request's body of the given length, of which text is the beginning, or all.
func readPrompt(text []byte, length int64) prompt {
	p := prompt{bytes: float64(max(length, int64(len(text)))), choices: 1}
	s := scanner{onValue: p.readMember}
	s.write(text)
	return p
}

func (p *prompt) readMember(s *scanner) {
	if s.length > mediaBytes && (string(s.name()) == "data" || isDataURL(s.token)) {
		p.bytes -= float64(s.length - mediaBytes)
	}
	if s.depth != 1 {
		return
	}
	// Of several bounds, the largest counts, because the service may ignore the others.
	n, _ := s.number()
	switch string(s.name()) {
	case "model":
		p.model = string(s.text())
	case "max_tokens", "max_completion_tokens", "max_output_tokens":
		p.maxTokens = max(p.maxTokens, n)
	case "background":
		if string(s.token) != "false" && string(s.token) != "null" {
			p.background = true
		}
	case "n", "best_of":
		p.choices = max(p.choices, n)
	}
}

func isDataURL(text []byte) bool {
	return bytes.HasPrefix(text, []byte("data:")) && bytes.Contains(text, []byte(";base64,"))
}

// usage is what the response of a language model has said about its tokens so far. Streams repeat their numbers as they
// grow, so the largest counts.
type usage struct {
	model string

	prompt, input, output, total float64 // prompt includes all cached tokens
	cachedPart                   float64 // is a part of prompt or input, as OpenAI counts
	cacheRead, cacheWrite        float64 // are not a part of input, as Anthropic counts

	// iterations are the runs of a model within one of Anthropic's messages. Those that compact the conversation or
	// advise the model are not in the other numbers.
	iterations []tokens

	reported bool // the response has numbers other than those with which a message begins
	behind   bool // text has come since

	pieces, textBytes float64 // of the generated text
}

func (u *usage) readMember(s *scanner, stream bool) {
	// A stream has the whole response under one of these names in some events. Groq's has its usage there.
	top := 0
	if s.depth > 1 && (s.is(0, "message") || s.is(0, "response") || s.is(0, "x_groq")) {
		top = 1
	}
	switch depth := s.depth - top; {
	case depth == 1 && s.is(top, "model"):
		if s.isString() && s.length > 0 && string(s.token) != u.model {
			u.model = string(s.text())
		}
	case depth > 1 && s.is(top, "usage"):
		if n, _ := s.number(); n > 0 {
			u.note(s, top+1, n)
		}
	case s.isString() && s.length > 0 && isGenerated(s, stream):
		u.pieces++
		u.textBytes += float64(s.length)
		u.behind = true
	}
}

// note notes a number whose path within the usage begins at the level first.
func (u *usage) note(s *scanner, first int, n float64) {
	var to *float64
	if s.depth == first+1 {
		switch string(s.name()) {
		case "prompt_tokens":
			to = &u.prompt
		case "input_tokens":
			to = &u.input
		case "completion_tokens", "output_tokens":
			to = &u.output
		case "total_tokens":
			to = &u.total
		case "prompt_cache_hit_tokens":
			to = &u.cachedPart
		case "cache_read_input_tokens":
			to = &u.cacheRead
		case "cache_creation_input_tokens":
			to = &u.cacheWrite
		}
	} else if s.depth == first+2 && s.is(first+1, "cached_tokens") &&
		(s.is(first, "prompt_tokens_details") || s.is(first, "input_tokens_details")) {
		to = &u.cachedPart
	} else if s.depth == first+3 && s.is(first, "iterations") {
		to = u.ofIteration(s.levels[first+1].index, s.name())
	}
	if to == nil {
		return
	}
	*to = max(*to, n)
	if !s.is(0, "message") {
		u.reported, u.behind = true, false
	}
}

// maxIterations is how many iterations of a message are counted.
const maxIterations = 256

// ofIteration returns the number with the name in iteration i, or nil.
func (u *usage) ofIteration(i int, name []byte) *float64 {
	if i >= maxIterations {
		return nil
	}
	for len(u.iterations) <= i {
		u.iterations = append(u.iterations, tokens{})
	}
	switch t := &u.iterations[i]; string(name) {
	case "input_tokens":
		return &t.input
	case "cache_read_input_tokens":
		return &t.cacheRead
	case "cache_creation_input_tokens":
		return &t.cacheWrite
	case "output_tokens":
		return &t.output
	}
	return nil
}

// isGenerated reports whether the present string is text that the model has written. In a stream, only the deltas
// count, because later events repeat them.
func isGenerated(s *scanner, stream bool) bool {
	switch string(s.name()) {
	case "delta":
		return true
	case "content", "text", "arguments", "partial_json", "thinking", "reasoning", "reasoning_content", "refusal":
		return !stream || s.is(0, "delta") || s.is(0, "choices")
	}
	return false
}

// tokens returns the tokens of the response. For what it has not said, it estimates from the prompt and the text.
func (u *usage) tokens(p *prompt, complete bool) (t tokens, estimated bool) {
	t = tokens{cacheRead: max(u.cacheRead, u.cachedPart), cacheWrite: u.cacheWrite, output: u.output}
	all := u.prompt // of the prompt
	switch {
	case all > 0:
	case u.cachedPart > 0:
		all = u.input
	default:
		all = u.input + u.cacheRead + u.cacheWrite
	}
	if all == 0 { // services for embeddings have only a total
		all = max(0, u.total-u.output)
	}
	t.input = max(0, all-t.cacheRead-t.cacheWrite)
	t.output = max(t.output, u.total-all) // some services have reasoning only in the total
	var sum tokens
	for _, one := range u.iterations {
		sum.input, sum.output = sum.input+one.input, sum.output+one.output
		sum.cacheRead, sum.cacheWrite = sum.cacheRead+one.cacheRead, sum.cacheWrite+one.cacheWrite
	}
	t = t.max(sum)
	if u.reported && (complete || !u.behind) {
		return t, false
	}
	if all == 0 {
		if complete && u.pieces == 0 && !p.background {
			return t, false // no model has run, as for a count of tokens or an upload
		}
		t.input = ceilTokens(p.bytes)
	}
	t.output = max(t.output, u.pieces, ceilTokens(u.textBytes))
	if p.background { // the model goes on without the client
		t.output = max(t.output, min(cmp.Or(p.maxTokens, assumedMaxTokens), assumedMaxTokens))
	}
	return t, true
}

func ceilTokens(bytes float64) float64 {
	return float64((int64(bytes) + bytesPerToken - 1) / bytesPerToken)
}

// Package meter measures the cost of a response, such as its LLM tokens or bytes, while it is relayed. It also
// estimates the cost before the response arrives.
//
//	Meter.Begin ──▶ Reading.Hold ──▶ Reading.Head ──▶ its writer … ─────▶ Reading.End
//	the request     the estimate     status, header   parts of the body   the cost
//
// meter.go has the rules for responses that do not report their cost, and recent.go keeps moving averages of recent
// costs. For language models, prompt.go reads the request, usage.go the response, and model.go makes a cost of both by
// prices.go. decompress.go, events.go and json.go read a body, in this order, and socket.go the messages of a
// WebSocket.
//
// # Invariants
//
//  1. A Reading keeps nothing of a body but a few numbers and names. Its memory does not depend on the length of the
//     body, unless that is compressed. The budget then pays for its beginning or for its decoder.
//  2. The cost does not depend on how a body is cut into parts, or on how much memory is free.
//  3. A JSON member counts only at its expected path. Text within a string, which a caller may have chosen, is never a
//     number.
//
// It does not know limits, and changes neither request nor response.
package meter

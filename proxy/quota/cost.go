package quota

import (
	"io"
	"log/slog"
	"math"
	"net/http"

	"sluice/conf"
	"sluice/internal/memory"
	"sluice/limiter"
	"sluice/proxy/body"
	"sluice/proxy/meter"
	"sluice/proxy/wire/coding"
	"sluice/proxy/wire/envelope"
	"sluice/telemetry"
)

// routeMeter measures the cost of a route's requests in their responses.
type routeMeter struct {
	*meter.Meter
	cost *conf.Cost
	unit conf.Unit

	missing, unpriced telemetry.Throttle // of warnings
}

// stepsUnder returns steps of the route's cost as steps of the limit l. A budget over several routes has the most
// decimals that any of them has.
func (m *routeMeter) stepsUnder(l *rateLimit, steps int64) int64 {
	scale := math.Pow10(max(0, int(l.Unit.Decimals)-int(m.unit.Decimals)))
	return min(steps, limiter.MaxRequests+1) * int64(scale)
}

// forMeter returns the request's head as the meter needs it.
func (r *request) forMeter(method string) meter.Request {
	return meter.Request{
		Caller: r.caller.Hash(), Method: method, Path: r.head.Path, Upgrade: r.head.Field("Upgrade") != nil,
	}
}

// maxPrompt is how much of a request to a language model is read before it is admitted.
const maxPrompt = 4 << 20

// beginReading reads the parts of a request from which its cost is estimated. It returns nil if the cost is fixed.
func (r *request) beginReading(method string, content *body.Request) (*meter.Reading, error) {
	if r.route.meter == nil {
		return nil, nil
	}
	in, h := r.forMeter(method), r.head.HTTP.Header
	in.Memory = content.Account()
	if r.route.meter.ReadsPrompt() && body.Exists(r.head.HTTP) {
		prompt, err := readPrompt(h, content)
		if err != nil {
			return nil, err
		}
		r.now = limiter.Now() // the client may have taken long
		if len(prompt) > 0 && body.MayBeJSONObject(prompt) {
			in.Body, in.Length = prompt, r.head.HTTP.ContentLength
		}
	}
	reading := r.route.meter.Begin(in)
	if len(in.Body) > maxPrompt && coding.Of(h) == coding.Identity {
		content.Filter(&promptTap{to: reading.WholePrompt()})
	}
	return reading, nil
}

// promptTap shows the meter a long prompt while it is forwarded.
type promptTap struct {
	io.Reader
	to io.Writer
}

// SetSource implements [body.Filter].
func (t *promptTap) SetSource(source io.Reader) { t.Reader = io.TeeReader(source, t.to) }

// readPrompt returns the content of a body that may be JSON, or its beginning.
func readPrompt(h http.Header, b *body.Request) ([]byte, error) {
	if envelope.Declared(h) { // its client may wait for a response before it sends anything
		return b.Bytes(), nil
	}
	wanted := body.MayBeJSONObject
	if coding.Of(h) != coding.Identity {
		wanted = nil
	}
	if _, err := b.ReadPrefix(maxPrompt, wanted); err != nil {
		return nil, err
	}
	content, err := b.Content(maxPrompt)
	if err == memory.ErrShort {
		return nil, err
	}
	return content, nil // one that is too large when decompressed tells nothing
}

// warnOf logs why a cost is not exact, so that the operator can change that.
func (r *request) warnOf(cost *meter.Cost) {
	m, log := r.route.meter, r.limits.node.Log
	if cost.Missing {
		m.missing.Warn(log, "a response did not say its cost, which is estimated",
			slog.String("route", r.route.name), slog.String("from", m.cost.From),
			slog.String(telemetry.KeyRequestID, r.record.RequestID))
	}
	if cost.Unpriced != "" {
		m.unpriced.Warn(log, "a model is not among the prices, so its cost is a guess",
			slog.String("route", r.route.name), slog.String("model", cost.Unpriced),
			slog.String(telemetry.KeyRequestID, r.record.RequestID))
	}
}

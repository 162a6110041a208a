package telemetry

import (
	"bytes"
	"cmp"
	"net/http"

	"sluice/telemetry/redact"
)

// AccessLog writes one JSON line for each request.
type AccessLog struct {
	*Stream

	// OmitPassedChecks leaves out the successful requests for which [IsHealthCheck] holds. Set it before the first Write.
	OmitPassedChecks bool

	encoders []paddedEncoder // one per shard, guarded by that shard's lock

	node       string
	generation int
	redact     redact.Source
}

type paddedEncoder struct {
	encoder
	_ [64]byte // keeps the next encoder on another cache line
}

// NewAccessLog returns an access log that writes to s. node and generation are on every line, unless they are zero.
// r removes secrets from paths, user agents and other texts; nil removes nothing.
func NewAccessLog(s *Stream, node string, generation int, r redact.Source) *AccessLog {
	r = cmp.Or(r, redact.None)
	a := &AccessLog{
		Stream: s, encoders: make([]paddedEncoder, len(s.shards)), node: node, generation: generation, redact: r,
	}
	for i := range a.encoders {
		a.encoders[i].encoder = newEncoder(node, generation, r.Current())
	}
	return a
}

// Write encodes r and appends the line, with the guarantees of [Stream.Write]. It allocates nothing and keeps
// no reference to r.
func (a *AccessLog) Write(r *Record) {
	if a.disabled() {
		return
	}
	if a.OmitPassedChecks && r.Status < http.StatusMultipleChoices && IsHealthCheck(r.Origin, r.Path) {
		return
	}
	i, b := a.begin()
	if b != nil {
		a.encoders[i].use(a.redact.Current())
		b = a.encoders[i].append(b, r)
	}
	a.end(i, b)
}

// Line returns the line of r without writing it, for API responses about a single request.
func (a *AccessLog) Line(r *Record) []byte {
	e := newEncoder(a.node, a.generation, a.redact.Current())
	return bytes.TrimSuffix(e.append(nil, r), []byte{'\n'})
}

// Node returns the name of the node that is written on every line.
func (a *AccessLog) Node() string { return a.node }

// Redactor returns the source of what removes secrets from the lines.
func (a *AccessLog) Redactor() redact.Source { return a.redact }

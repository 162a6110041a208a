package transform

import (
	"errors"
	"io"

	"sluice/proxy/body"
	"sluice/proxy/wire/envelope"
)

var errNotRPC = errors.New("the body is JSON with the media type of gRPC, so the route could not change it")

// rpcGuard passes the body of a gRPC call as it comes. It fails if that is JSON after all, which a service that ignores
// the media type would read without the route's changes.
type rpcGuard struct {
	source  io.Reader
	begin   []byte // until its form is known
	form    envelope.Form
	cleared bool // it is no JSON
}

// SetSource implements [body.Filter].
func (g *rpcGuard) SetSource(r io.Reader) { g.source = r }

// Read implements [body.Filter].
func (g *rpcGuard) Read(p []byte) (int, error) {
	n, err := g.source.Read(p)
	if g.cleared {
		return n, err
	}
	unseen := p[:n]
	if g.form == envelope.Undecided {
		g.begin = append(g.begin, unseen...)
		g.form = envelope.FormOf(g.begin)
		unseen = g.begin
	}
	_, hasBegun := body.FirstJSONByte(unseen)
	isJSON := hasBegun && body.MayBeJSONObject(unseen)
	isOtherText := g.form == envelope.Other && hasBegun && !isJSON // such as gRPC-Web in Base64
	switch {
	case g.form == envelope.Messages, isOtherText:
		g.cleared, g.begin = true, nil
	case isJSON && (g.form == envelope.Other || err == io.EOF):
		return 0, errNotRPC
	}
	return n, err
}

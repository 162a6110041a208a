package proxy

import (
	"errors"
	"io"
	"slices"
	"strings"
)

var errNoCall = errors.New("the body is JSON with the media type of gRPC, so the route could not change it")

// callBody passes the body of a call as it comes. It fails if that is JSON after all, which a service that ignores
// the media type would read without the route's changes.
type callBody struct {
	src     io.Reader
	begin   []byte // until its form is known
	form    callForm
	cleared bool // it is no JSON
}

func (b *callBody) Read(p []byte) (int, error) {
	n, err := b.src.Read(p)
	if b.cleared {
		return n, err
	}
	unseen := p[:n]
	if b.form == formUnknown {
		b.begin = append(b.begin, unseen...)
		b.form, unseen = callFormOf(b.begin), b.begin
	}
	first := slices.IndexFunc(unseen, func(c byte) bool { return strings.IndexByte(beforeJSON, c) < 0 })
	switch isObject := first >= 0 && mayBeObject(unseen); {
	case b.form == formMessages, b.form == formOther && first >= 0 && !isObject: // such as gRPC-Web in Base64
		b.cleared, b.begin = true, nil
	case isObject && (b.form == formOther || err == io.EOF):
		return 0, errNoCall
	}
	return n, err
}

package httpserver

import (
	"bytes"
	"errors"

	"sluice/proxy/wire/h1"
)

// UnreadProxyHeader is the reason that [Server.BadRequest] gets for a head that begins with a header of the PROXY
// protocol.
const UnreadProxyHeader = "a PROXY header is not expected from this peer"

// proxyHeaders has the beginnings of PROXY headers. That of version 2 lacks its first CRLF, which the reader skips.
var proxyHeaders = []string{"PROXY TCP4 ", "PROXY TCP6 ", "PROXY UNKNOWN", "\r\n\x00\r\nQUIT\n"}

// blameProxyHeader returns the error of a refused head, with the reason UnreadProxyHeader if that is its cause. head is
// nil if the reader has not found its end.
func (c *conn) blameProxyHeader(head []byte, err error) error {
	wrong, ok := errors.AsType[*h1.Error](err)
	if !ok {
		return err
	}
	if head == nil {
		head = c.in.Buffered()
	}
	for _, begin := range proxyHeaders {
		if bytes.HasPrefix(head, []byte(begin)) {
			return &h1.Error{Status: wrong.Status, Reason: UnreadProxyHeader}
		}
	}
	return err
}

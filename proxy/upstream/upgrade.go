package upstream

import (
	"bytes"
	"net/http"
)

// mayUpgrade reports whether the request may offer an upgrade with its body. It is called after bufferBody.
//
// Some servers, such as uvicorn with httptools, take the head of such a request for all of it, even if they do not
// switch. They read late bytes of the body as the next request. A single line is no request, wherever it is cut, and
// docker exec sends one. The body cannot wait for the response instead, because Docker reads it before its 101.
func (r *Request) mayUpgrade() bool {
	switch {
	case r.BodyLength == 0:
		return true
	case r.isStreamed(): // after a 101, its rest would also be read as the new protocol
		return false
	}
	return !bytes.ContainsAny(r.buffered.b[:r.bufferedSize-1], "\r\n")
}

// declinedUpgrade ends the use of a connection on which the upstream has responded to an upgrade without a 101. The
// upstream may have stopped parsing, or hold the body as the beginning of the next request.
//
// NTLM and Negotiate need a second request on the connection that has brought their 401. That connection serves no
// other caller, and stays if the request had no body.
func (c *conn) declinedUpgrade(out *Request, status int) {
	continuesLogin := c.login != nil && status == http.StatusUnauthorized && out.BodyLength == 0
	if !continuesLogin {
		c.noReuse = true
	}
}

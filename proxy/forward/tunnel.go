package forward

import (
	"context"
	"net/http"
	"strings"
	"time"

	"sluice/proxy/outcome"
	"sluice/proxy/reject"
	"sluice/proxy/response"
	"sluice/proxy/stream"
)

// OpenTunnel sends the service's 101 Switching Protocols, and takes over both connections. meter returns the meter for
// a WebSocket, or nil. The caller joins and closes the tunnel. It is nil after a rejection, and if the client has gone.
func (x *Exchange) OpenTunnel(
	streams *stream.Registry, a *stream.Admission, meter func() stream.Meter,
) (*stream.Tunnel, *reject.Rejection) {
	w := x.Response
	x.In.Bind(context.Background()) // the tunnel outlasts the server's request
	service, err := x.In.Hijack()
	if err != nil {
		clear(x.In.Header)
		return nil, reject.Because(reject.UpstreamMalformed, err)
	}
	sides := stream.Sides{Upstream: service, WebSocket: strings.EqualFold(x.In.Header.Get("Upgrade"), "websocket")}
	// The server writes the 101, because it knows how to write a head. Afterwards the connection is the gateway's.
	w.Relay(x.In.Head())
	w.WriteHead(http.StatusSwitchingProtocols, response.FromUpstream)
	client, buffered, err := http.NewResponseController(w.HTTP).Hijack()
	if err != nil {
		service.Close()
		x.Record.Error, w.Aborted = err.Error(), true
		return nil, nil
	}
	sides.Client = client
	if n := buffered.Reader.Buffered(); n > 0 {
		sides.Early, _ = buffered.Reader.Peek(n) // buffered bytes can be read without a wait, and without an error
	}
	if sides.WebSocket {
		sides.Meter = meter()
	}
	x.IsStream = true
	return streams.OpenTunnel(sides, a), nil
}

// Join passes the bytes of a tunnel until it ends, counts them, and returns what has ended it.
func (x *Exchange) Join(t *stream.Tunnel) outcome.Cause {
	defer x.countTransfer(time.Now())
	up, down := t.Join(x.Record)
	x.Tunneled = up
	x.Response.BodyBytes += down
	return t.Cause()
}

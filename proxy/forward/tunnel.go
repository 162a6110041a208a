package forward

import (
	"net/http"
	"strings"
	"time"

	"sluice/proxy/reject"
	"sluice/proxy/response"
	"sluice/proxy/stream"
)

// Tunnel sends the service's 101 Switching Protocols, and joins the two connections until the tunnel ends. meter
// returns the meter for a WebSocket, or nil.
func (x *Exchange) Tunnel(streams *stream.Registry, a *stream.Admission, meter func() stream.Meter) *reject.Rejection {
	w := x.Response
	t := stream.Tunnel{WebSocket: strings.EqualFold(x.In.Header.Get("Upgrade"), "websocket")}
	var err error
	t.Upstream, err = x.In.Hijack()
	if err != nil {
		clear(x.In.Header)
		return reject.Because(reject.UpstreamMalformed, err)
	}
	defer t.Upstream.Close()
	// The server writes the 101, because it knows how to write a head. Afterwards the connection is the gateway's.
	w.Relay(x.In.Head())
	w.WriteHead(http.StatusSwitchingProtocols, response.FromUpstream)
	client, buffered, err := http.NewResponseController(w.HTTP).Hijack()
	if err != nil {
		x.Record.Error, w.Aborted = err.Error(), true
		return nil
	}
	defer client.Close()
	t.Client = client
	if n := buffered.Reader.Buffered(); n > 0 {
		t.Early, _ = buffered.Reader.Peek(n) // buffered bytes can be read without a wait, and without an error
	}
	if t.WebSocket {
		t.Meter = meter()
	}
	x.IsStream = true
	defer x.countTransfer(time.Now())
	up, down := streams.Join(t, a, x.Record)
	x.Tunneled = up
	w.BodyBytes += down
	return nil
}

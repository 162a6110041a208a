package proxy

import (
	"cmp"
	"crypto/tls"
	"log/slog"
	"net/http"
	"time"

	"sluice/proxy/inbound"
	"sluice/proxy/reject"
	"sluice/proxy/wire/h1"
	"sluice/proxy/wire/httpserver"
	"sluice/telemetry"
)

// newServer makes the server of o by the listener's settings.
func (l *Listeners) newServer(o *listener) *httpserver.Server {
	o.handler = l.gateway.listenerHandler(o.conf.Address)
	o.handler.handshakes = o.handshakes
	s := &httpserver.Server{
		Handler:        o.handler,
		Limits:         h1.Limits{HeadBytes: int(o.conf.MaxHeader)},
		HeaderTimeout:  o.conf.Timeout.Header.Std(),
		IdleTimeout:    o.conf.Timeout.Idle.Std(),
		BodyRate:       cmp.Or(int(o.conf.MinRate), -1),
		BodyGrace:      o.conf.Timeout.Body.Std(),
		WriteTimeout:   o.conf.Timeout.Write.Std(),
		BadRequest:     l.warnOfProxyHeaders(o, o.handler.rejectUnparsed),
		MaxStreams:     o.conf.MaxStreams,
		Memory:         &l.gateway.memory,
		H2C:            o.conf.TLS == nil,
		ErrorLog:       slog.NewLogLogger(l.log.Handler(), slog.LevelDebug),
		HandshakeEnded: l.observeHandshakes(o),
	}
	if o.conf.Timeout.Idle == 0 {
		s.IsProxy = func(remote string) bool { return o.limiter.IsProxy(inbound.ParsePeer(remote)) }
	}
	if o.conf.TLS != nil {
		s.TLSConfig = o.tlsConfig()
	}
	return s
}

// tlsConfig returns a configuration that looks up the current one at every handshake, so that a reload needs no
// new server.
func (l *listener) tlsConfig() *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS12,
		GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
			c := l.tls.Load()
			if c.GetConfigForClient != nil {
				return c.GetConfigForClient(hello)
			}
			return c, nil
		},
		NextProtos: []string{"h2", "http/1.1", "http/1.0"},
	}
}

// unparsedCodes maps the status with which the server rejected a request's head to a rejection.
var unparsedCodes = map[int]*reject.Code{
	http.StatusBadRequest:                  reject.BadRequest,
	http.StatusRequestTimeout:              reject.ClientTimeout,
	http.StatusRequestURITooLong:           reject.TargetTooLong,
	http.StatusRequestHeaderFieldsTooLarge: reject.HeaderTooLarge,
	http.StatusNotImplemented:              reject.BadRequest,
	http.StatusHTTPVersionNotSupported:     reject.BadRequest,
}

// rejectUnparsed answers a request whose head the server rejected. Such a request has no route and no tenant, but a
// record like every other.
func (l *listenerHandler) rejectUnparsed(w http.ResponseWriter, proto, remote string, status int, reason string) {
	g, now := l.gateway, time.Now()
	c := cmp.Or(unparsedCodes[status], reject.BadRequest)
	rec := telemetry.Record{
		Time: now, RequestID: telemetry.NewRequestID(now), Protocol: proto, Client: inbound.ParsePeer(remote),
		Status: status, Origin: c.Word, Error: reason,
	}
	w.Header().Set("X-Request-ID", rec.RequestID)
	p := c.Problem(reason, rec.RequestID)
	p.Status = status
	snap := g.current.Load()
	rec.BytesOut = int64(snap.errorForm.Write(w, &p, false))
	g.deps.AccessLog.Write(&rec)
	g.deps.Metrics.Observe(&telemetry.Observation{Status: status})
	if c == reject.BadRequest { // a request that came too slowly or is too large is not malformed
		snap.bans.ObserveMalformed(&rec, &snap.listeners[l.address].proxies)
	}
}

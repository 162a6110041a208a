package proxy

import (
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/netip"
	"strings"
	"sync/atomic"
	"time"

	"sluice/internal/humanize"
	"sluice/proxy/inbound"
	"sluice/proxy/wire/httpserver"
	"sluice/telemetry"
)

// failedHandshake is a TLS handshake that has failed.
type failedHandshake struct {
	client netip.Addr
	name   string                      // that the client asked for, in lower case; anybody's text, or ""
	reason httpserver.HandshakeFailure // its IsRejection says whether one side has rejected the handshake
	err    error
}

const (
	// handshakeWarningEvery is the time between a listener's warnings for one reason. It is short enough that one old
	// device does not keep an incident out of the log.
	handshakeWarningEvery = 10 * time.Minute

	maxServerNameBytes = 253 // of a name in DNS; a ClientHello has room for 64 KiB
	maxErrorBytes      = 300
)

// handshakeTexts has the warning for each reason with which one side has rejected a handshake, and what the status says
// when most handshakes end that way.
var handshakeTexts = [httpserver.HandshakeFailures]struct{ warning, trouble string }{
	httpserver.ClientAlert: {
		"a client has rejected the TLS handshake, usually because of the certificate: " +
			"check its names, its chain and their expiry",
		"clients reject the certificate, so check its names, its chain and their expiry",
	},
	httpserver.ClientCertificate: {
		"a client has no certificate that tls.client of the listener accepts",
		"clients have no certificate that tls.client accepts",
	},
	httpserver.NoVersion: {
		"a client offers only versions of TLS below tls.min_version of the listener",
		"clients offer only versions below tls.min_version",
	},
	httpserver.NoCipher: {
		"a client has no cipher suite in common with the listener; tls.legacy of the listener allows old ones",
		"clients have no cipher suite in common with the listener, and tls.legacy allows old ones",
	},
	httpserver.PlainHTTP: {
		"a client has sent plain HTTP to a listener with tls",
		"clients or a load balancer send plain HTTP",
	},
	httpserver.ProxyHeader: {
		"a peer has sent a PROXY header, which the listener reads only with proxy_protocol, and only from trusted_proxies",
		"sends a PROXY header; if that is your load balancer, it needs proxy_protocol and a place in trusted_proxies",
	},
	httpserver.OtherRejection: {
		"sluice has rejected a TLS handshake",
		"sluice rejects them, and its log has the error",
	},
}

// handshakes counts the TLS handshakes at one address, through all reloads.
type handshakes struct {
	ended    [httpserver.HandshakeFailures]atomic.Int64 // by the reason; at 0, the successes without health checks
	warnings [httpserver.HandshakeFailures]telemetry.Throttle

	lastProxy atomic.Pointer[netip.Addr] // that has sent a PROXY header in vain; set before that is counted
	past      []handshakeCounts          // of the last minute, oldest first; guarded by Listeners.mu
}

// handshakeCounts has the values of handshakes.ended at one time.
type handshakeCounts struct {
	at    time.Time
	ended [httpserver.HandshakeFailures]int64
}

func newHandshakes() *handshakes {
	h := &handshakes{past: []handshakeCounts{{at: time.Now()}}}
	for i := range h.warnings {
		h.warnings[i].Every = handshakeWarningEvery
	}
	return h
}

// observeHandshakes returns the function to which the server of o reports its handshakes.
func (l *Listeners) observeHandshakes(o *listener) func(*httpserver.Handshake) {
	address := o.conf.Address
	return func(h *httpserver.Handshake) {
		if h.Failure == httpserver.ProxyHeader {
			o.handshakes.lastProxy.Store(new(inbound.ParsePeer(h.Remote)))
		}
		o.handshakes.ended[h.Failure].Add(1)
		if h.Failure == 0 {
			return
		}
		name := humanize.Shorten(strings.ToLower(h.ServerName), maxServerNameBytes)
		failed := failedHandshake{client: inbound.ParsePeer(h.Remote), name: name, reason: h.Failure, err: h.Err}
		if failed.reason.IsRejection() {
			o.handshakes.warn(l.log, address, &failed)
			l.gateway.countHandshake(address, h)
		}
	}
}

// discountHandshake takes the handshake of a health check's connection out of the successes. Load balancers seldom
// verify the certificate, so their checks succeed while every client fails. It does so once for a connection, or a
// check with keep-alive would cancel the successes of clients.
func (req *request) discountHandshake() {
	h := req.handler.handshakes
	if h != nil && req.tls != nil && req.head.NoteHealthCheck() {
		h.ended[0].Add(-1)
	}
}

// warn logs a rejected handshake, whose client has got no response that could explain it.
func (h *handshakes) warn(log *slog.Logger, listener string, f *failedHandshake) {
	attrs := []slog.Attr{
		slog.String(telemetry.KeyListener, listener), slog.Any(telemetry.KeyClient, f.client),
		slog.String(telemetry.KeyReason, f.reason.String()),
		slog.String(telemetry.KeyError, humanize.Shorten(f.err.Error(), maxErrorBytes)),
	}
	if f.name != "" {
		attrs = append(attrs, slog.String(telemetry.KeyName, f.name))
	}
	h.warnings[f.reason].Warn(log, handshakeTexts[f.reason].warning, attrs...)
}

// warnOfProxyHeaders wraps respond for a listener without TLS. A PROXY header that is not read arrives there as a
// malformed request, and gets the same warning as in a handshake.
func (l *Listeners) warnOfProxyHeaders(o *listener, respond badRequestFunc) badRequestFunc {
	address := o.conf.Address
	return func(w http.ResponseWriter, proto, remote string, status int, reason string) {
		if reason == httpserver.UnreadProxyHeader {
			o.handshakes.warn(l.log, address, &failedHandshake{
				client: inbound.ParsePeer(remote), reason: httpserver.ProxyHeader, err: errors.New(reason),
			})
		}
		respond(w, proto, remote, status, reason)
	}
}

// badRequestFunc is the type of httpserver.Server.BadRequest.
type badRequestFunc = func(w http.ResponseWriter, proto, remote string, status int, reason string)

// leastRejected is how many handshakes of a listener must be rejected within a minute before that is a problem.
const leastRejected = 20

// HandshakeTrouble returns the listeners at which more handshakes were rejected in the last minute than have succeeded,
// and that whose handshakes cause an outage, or nil. It compares the counts with those of its earlier calls, so call it
// about once a second.
func (l *Listeners) HandshakeTrouble(now time.Time) error {
	list := []error{l.gateway.troubleOfCustomers()}
	l.mu.Lock()
	defer l.mu.Unlock()
	for address, o := range l.open {
		if why := o.handshakes.trouble(now); why != "" {
			list = append(list, fmt.Errorf("at %s, most TLS handshakes fail %s", address, why))
		}
	}
	return telemetry.Troubles(list...)
}

// troubleOfCustomers returns the problem to which the alert outage points when its cause is handshakes, or nil. A small
// site has too few of them for leastRejected, and strangers may have another reason than its customers.
func (g *Gateway) troubleOfCustomers() error {
	if g.deps.Customers == nil {
		return nil
	}
	cause, ok := g.deps.Customers.FailingHandshakes()
	for reason := range httpserver.HandshakeFailures {
		if ok && reason.String() == cause.Reason {
			return fmt.Errorf("at %s, TLS handshakes of customers fail (%s): %s",
				cause.Listener, reason, handshakeTexts[reason].trouble)
		}
	}
	return nil
}

// trouble returns the commonest reason while most handshakes are rejected, or "". It has neither figures nor a client's
// text, so that nodes with the same problem have the same line.
func (h *handshakes) trouble(now time.Time) string {
	ended := h.lastMinute(now)
	var rejected int64
	commonest := httpserver.ClientAlert
	for reason := range httpserver.HandshakeFailures {
		if !reason.IsRejection() {
			continue
		}
		rejected += ended[reason]
		if ended[reason] > ended[commonest] {
			commonest = reason
		}
	}
	if rejected < leastRejected || rejected <= ended[0] {
		return ""
	}
	why := handshakeTexts[commonest].trouble
	if commonest == httpserver.ProxyHeader {
		why = h.lastProxy.Load().String() + " " + why
	}
	return "(" + commonest.String() + "): " + why
}

// lastMinute returns how many handshakes have ended in each way within the last minute.
func (h *handshakes) lastMinute(now time.Time) (ended [httpserver.HandshakeFailures]int64) {
	counts := handshakeCounts{at: now}
	for i := range counts.ended {
		counts.ended[i] = h.ended[i].Load()
	}
	h.past = append(h.past, counts)
	for now.Sub(h.past[1].at) >= time.Minute {
		h.past = h.past[1:]
	}
	for i := range ended {
		ended[i] = counts.ended[i] - h.past[0].ended[i]
	}
	return ended
}

// collect emits the failures of a listener.
func (h *handshakes) collect(emit telemetry.Emit, listener string) {
	for reason := httpserver.NoHello; reason < httpserver.HandshakeFailures; reason++ {
		emit("sluice_tls_handshakes_failed_total", float64(h.ended[reason].Load()), listener, reason.String())
	}
}

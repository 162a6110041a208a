package proxy

import (
	"log/slog"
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

// handshakeWarnings has the warning for each reason with which one side has rejected a handshake.
var handshakeWarnings = [httpserver.HandshakeFailures]string{
	httpserver.ClientAlert: "a client has rejected the TLS handshake, usually because of the certificate: " +
		"check its names, its chain and their expiry",
	httpserver.ClientCertificate: "a client has no certificate that tls.client of the listener accepts",
	httpserver.NoVersion:         "a client offers only versions of TLS below tls.min_version of the listener",
	httpserver.NoCipher: "a client has no cipher suite in common with the listener; " +
		"tls.legacy of the listener allows old ones",
	httpserver.PlainHTTP: "a client has sent plain HTTP to a listener with tls",
	httpserver.ProxyHeader: "a peer has sent a PROXY header, which the listener reads only with proxy_protocol, " +
		"and only from trusted_proxies",
	httpserver.OtherRejection: "sluice has rejected a TLS handshake",
}

// handshakes counts the TLS handshakes at one address, through all reloads.
type handshakes struct {
	ended    [httpserver.HandshakeFailures]atomic.Int64 // by the reason of the failure; at 0, the successes
	warnings [httpserver.HandshakeFailures]telemetry.Throttle
}

func newHandshakes() *handshakes {
	h := new(handshakes)
	for i := range h.warnings {
		h.warnings[i].Every = handshakeWarningEvery
	}
	return h
}

// observeHandshakes returns the function to which the server of o reports its handshakes.
func (l *Listeners) observeHandshakes(o *listener) func(*httpserver.Handshake) {
	address := o.conf.Address
	return func(h *httpserver.Handshake) {
		o.handshakes.ended[h.Failure].Add(1)
		if h.Failure == 0 {
			return
		}
		name := humanize.Shorten(strings.ToLower(h.ServerName), maxServerNameBytes)
		failed := failedHandshake{client: inbound.ParsePeer(h.Remote), name: name, reason: h.Failure, err: h.Err}
		if failed.reason.IsRejection() {
			o.handshakes.warn(l.log, address, &failed)
		}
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
	h.warnings[f.reason].Warn(log, handshakeWarnings[f.reason], attrs...)
}

// collect emits the failures of a listener.
func (h *handshakes) collect(emit telemetry.Emit, listener string) {
	for reason := httpserver.NoHello; reason < httpserver.HandshakeFailures; reason++ {
		emit("sluice_tls_handshakes_failed_total", float64(h.ended[reason].Load()), listener, reason.String())
	}
}

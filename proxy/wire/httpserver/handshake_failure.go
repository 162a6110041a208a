package httpserver

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"strings"
	"syscall"
)

// HandshakeFailure is the reason for which a TLS handshake has failed.
type HandshakeFailure uint8

// The reasons. With the first three the connection has merely ended, and with the others one side has rejected it.
const (
	NoHello    HandshakeFailure = iota + 1 // no ClientHello has come, as from a TCP check or a port scan
	ClientLeft                             // the client has closed the connection after its ClientHello
	TimedOut                               // the client has fallen silent after its ClientHello

	ClientAlert       // the client has sent an alert, nearly always because of the certificate
	ClientCertificate // the client has no certificate that the server accepts
	NoVersion         // the two sides have no version in common
	NoCipher          // they have no cipher suite, key exchange or signature algorithm in common
	PlainHTTP         // the client has sent an HTTP request
	ProxyHeader       // the peer has sent a header of the PROXY protocol
	OtherRejection    // the server has rejected the handshake for another reason

	// HandshakeFailures is the length of an array that has a place for each reason.
	HandshakeFailures
)

var handshakeFailureNames = [HandshakeFailures]string{
	NoHello: "no_hello", ClientLeft: "client_left", TimedOut: "timeout", ClientAlert: "client_alert",
	ClientCertificate: "client_certificate", NoVersion: "no_version", NoCipher: "no_cipher", PlainHTTP: "plain_http",
	ProxyHeader: "untrusted_proxy", OtherRejection: "other",
}

// String returns the reason as metrics and logs name it.
func (f HandshakeFailure) String() string { return handshakeFailureNames[f] }

// IsRejection reports whether one side has rejected the handshake. A connection that merely ends proves nothing. Node.js
// closes it when it rejects a certificate, but so does a browser whose page closes a WebSocket early.
func (f HandshakeFailure) IsRejection() bool { return f >= ClientAlert }

const noCertificateText = "tls: client didn't provide a certificate"

// LacksCertificate reports whether the server has rejected the handshake because the client has sent no certificate.
func (h *Handshake) LacksCertificate() bool {
	return h.Failure == ClientCertificate && strings.HasPrefix(h.Err.Error(), noCertificateText)
}

// failureTexts has parts of the errors of crypto/tls, which has no types for most of them. Tests with real clients
// notice when a text changes.
var failureTexts = []struct {
	part    string
	failure HandshakeFailure
}{
	{"remote error: tls: user canceled", ClientLeft},
	{"remote error: ", ClientAlert},
	{"local error: tls: bad record MAC", ClientAlert}, // in TLS 1.3, OpenSSL does not encrypt its alert
	{"tls: client offered only unsupported versions", NoVersion},
	{"tls: no cipher suite supported", NoCipher},
	{"tls: no key exchanges supported", NoCipher},
	{"tls: peer doesn't support any of the certificate's signature algorithms", NoCipher},
	{noCertificateText, ClientCertificate},
	{"tls: failed to parse client certificate", ClientCertificate},
	{"tls: invalid signature by the client certificate", ClientCertificate},
}

// failureOf returns the reason for the error of a handshake.
func failureOf(err error, hasHello bool) HandshakeFailure {
	if !hasHello {
		return failureBeforeHello(err)
	}
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return ClientCertificate
	}
	text := err.Error()
	for _, known := range failureTexts {
		if strings.HasPrefix(text, known.part) { // the rest of the text may be the client's
			return known.failure
		}
	}
	_, isOfSocket := errors.AsType[syscall.Errno](err)
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded):
		return TimedOut
	case isOfSocket, errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, net.ErrClosed):
		return ClientLeft
	}
	return OtherRejection
}

// failureBeforeHello tells by the first five bytes what a peer has sent in place of a ClientHello.
func failureBeforeHello(err error) HandshakeFailure {
	wrong, _ := errors.AsType[tls.RecordHeaderError](err)
	switch string(wrong.RecordHeader[:]) {
	case "GET /", "HEAD ", "POST ", "PUT /", "OPTIO", "DELET", "PATCH":
		return PlainHTTP
	case "PROXY", "\r\n\r\n\x00": // versions 1 and 2
		return ProxyHeader
	}
	return NoHello
}

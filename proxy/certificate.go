package proxy

import (
	"encoding/base64"

	"sluice/auth"
	"sluice/telemetry"
	"sluice/wire/header"
)

// Fields in which a proxy that ends TLS tells services about the client's certificate (RFC 9440).
const clientCert, clientCertChain = "Client-Cert", "Client-Cert-Chain"

// joinCertificate adds what the client's certificate proves to the identity of the request's other credential. The
// certificate of a trusted proxy is the proxy's own, and says nothing about its clients.
func (req *request) joinCertificate(id *auth.Identity) (*auth.Identity, error) {
	if req.r.TLS == nil || len(req.r.TLS.PeerCertificates) == 0 || req.origin.trusted {
		return id, nil
	}
	if id == nil {
		req.credentialKind = telemetry.AuthCertificate
	}
	proven, err := req.listener.certificate.Identify(req.r.TLS.PeerCertificates[0], req.start)
	if err != nil {
		return nil, err
	}
	return id.Join(proven)
}

// setCertificate tells the service about the client's certificate. What a client sends in these fields is dropped,
// but a trusted proxy may have verified a certificate itself.
func (req *request) setCertificate() {
	if req.origin.trusted {
		for _, name := range [...]string{clientCert, clientCertChain} {
			if value := header.Single(req.field(name)); value != "" {
				req.setField(name, value)
			}
		}
		return
	}
	if state := req.r.TLS; state != nil && len(state.PeerCertificates) > 0 {
		req.setField(clientCert, ":"+base64.StdEncoding.EncodeToString(state.PeerCertificates[0].Raw)+":")
	}
}

package certs

import "crypto/tls"

// Present makes connections with config present the first certificate to servers that ask for one.
func (s *Store) Present(config *tls.Config) {
	config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		return s.set.Load().fallback[0], nil
	}
	if config.ClientSessionCache != nil {
		config.ClientSessionCache = ownSessions{config.ClientSessionCache, s}
	}
}

// ownSessions resumes only sessions that began with the current certificate. In a resumed session, the server would
// go on to see the former one.
type ownSessions struct {
	tls.ClientSessionCache
	store *Store
}

func (s ownSessions) key(server string) string {
	return string(s.store.set.Load().fallback[0].Leaf.Signature) + server
}

func (s ownSessions) Get(server string) (*tls.ClientSessionState, bool) {
	return s.ClientSessionCache.Get(s.key(server))
}

func (s ownSessions) Put(server string, state *tls.ClientSessionState) {
	s.ClientSessionCache.Put(s.key(server), state)
}

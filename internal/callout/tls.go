package callout

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"os"

	"sluice/internal/pemtext"
)

// TLS says how a receiver is verified, and which certificate it gets. A conf.ReceiverTLS converts to it.
type TLS struct {
	CA                 string // file; "": the CAs of the process
	ServerName         string // "": the host of the address
	Cert, Key          string // files; without Key, the key is in Cert
	InsecureSkipVerify bool
}

// Config reads the files. The client certificate is read again for each handshake, because it may be renewed. A client
// calls Config again after each failure and after each change of the files.
func (t TLS) Config() (*tls.Config, error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12, ServerName: t.ServerName, InsecureSkipVerify: t.InsecureSkipVerify}
	if t.CA != "" {
		text, err := pemtext.ReadFile(t.CA)
		if err != nil {
			return nil, fmt.Errorf("CAs: %w", err)
		}
		config.RootCAs, err = pemtext.Pool(t.CA, text)
		if err != nil {
			return nil, err
		}
	}
	if t.Cert == "" {
		return config, nil
	}
	config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return t.certificate() }
	if _, err := t.certificate(); err != nil {
		return nil, err
	}
	return config, nil
}

// fileStates changes when one of the files of a [TLS] is written or replaced.
type fileStates [3]struct{ size, modifiedNS int64 }

func (t TLS) states() (states fileStates) {
	for i, name := range []string{t.CA, t.Cert, t.Key} {
		if name == "" {
			continue
		}
		if info, err := os.Stat(name); err == nil {
			states[i].size, states[i].modifiedNS = info.Size(), info.ModTime().UnixNano()
		}
	}
	return states
}

func (t TLS) certificate() (*tls.Certificate, error) {
	chain, err := pemtext.ReadFile(t.Cert)
	if err != nil {
		return nil, fmt.Errorf("client certificate: %w", err)
	}
	key, err := pemtext.ReadFile(cmp.Or(t.Key, t.Cert))
	if err != nil {
		return nil, fmt.Errorf("key of the client certificate: %w", err)
	}
	pair, err := tls.X509KeyPair(pemtext.Clean(chain), pemtext.Clean(key))
	if err != nil {
		return nil, fmt.Errorf("client certificate %s: %w", t.Cert, err)
	}
	return &pair, nil
}

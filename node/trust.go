package node

import (
	"crypto/x509"
	"fmt"

	"sluice/conf"
	"sluice/internal/pemtext"
)

// useTrustedCA makes every connection of the process that has no CAs of its own trust those of trusted_ca,
// too, whichever library makes it. It replaces the roots of crypto/x509, which the directive go:debug in main.go
// permits. That works only once, so a change needs an upgrade or a restart.
func useTrustedCA(doc *conf.Document) error {
	roots, err := trustedRoots(doc.TrustedCA)
	if err != nil {
		return fmt.Errorf("trusted_ca: %w", err)
	}
	if roots != nil {
		x509.SetFallbackRoots(roots)
	}
	return nil
}

// trustedRoots returns the CAs of the system together with those in the files, or nil without files.
func trustedRoots(files []string) (*x509.CertPool, error) {
	if len(files) == 0 {
		return nil, nil
	}
	roots, err := x509.SystemCertPool()
	if err != nil {
		roots = x509.NewCertPool() // a container may have none
	}
	for _, file := range files {
		data, err := pemtext.ReadFile(file)
		if err != nil {
			return nil, err
		}
		if !roots.AppendCertsFromPEM(pemtext.Clean(data)) {
			return nil, pemtext.NoCertificate(file, data)
		}
	}
	return roots, nil
}

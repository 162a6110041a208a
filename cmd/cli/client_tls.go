package cli

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"

	"sluice/conf"
	"sluice/internal/pemtext"
)

// adminURL returns the address at which a configuration's admin listener is called. On its own machine it takes calls
// without TLS, so that commands there do not depend on the names in its certificate.
func adminURL(a *conf.Admin) string {
	host, port, err := net.SplitHostPort(a.Address)
	if err == nil && (host == "" || net.ParseIP(host).IsUnspecified()) { // it listens on all addresses
		return net.JoinHostPort("127.0.0.1", port)
	}
	if a.TLS != nil && !isThisMachine(host) {
		return "https://" + a.Address
	}
	return a.Address
}

// tlsURL returns the URL of an admin listener with TLS, or "". It prefers a name, since few certificates have addresses.
func tlsURL(a *conf.Admin) string {
	if a.TLS == nil {
		return ""
	}
	if base, ok := baseURL(a.URL); ok && strings.HasPrefix(base, "https://") {
		return base
	}
	_, port, _ := net.SplitHostPort(a.Address) // the configuration has checked it
	for _, name := range a.Hosts {
		if name != "" && !strings.ContainsAny(name, "*$") { // neither a wildcard nor a variable that is not set here
			return "https://" + net.JoinHostPort(name, port)
		}
	}
	if host, _, _ := net.SplitHostPort(adminURL(a)); host == "localhost" || net.ParseIP(host).IsLoopback() {
		return "" // plain HTTP works there
	}
	return "https://" + a.Address
}

func isThisMachine(host string) bool {
	ip := net.ParseIP(host)
	if host == "localhost" || ip.IsLoopback() {
		return true
	}
	own, _ := net.InterfaceAddrs() // without them, TLS is used
	return slices.ContainsFunc(own, func(a net.Addr) bool {
		network, ok := a.(*net.IPNet)
		return ok && network.IP.Equal(ip)
	})
}

// clientTrusting returns a client that trusts only the CAs in a file, or without one those of the system.
func clientTrusting(file string) (*http.Client, error) {
	if file == "" {
		return http.DefaultClient, nil
	}
	data, err := pemtext.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("read the CA of the admin listener: %w", err)
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(pemtext.Clean(data)) {
		return nil, pemtext.NoCertificate(file, data)
	}
	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.TLSClientConfig = &tls.Config{RootCAs: roots}
	return &http.Client{Transport: transport}, nil
}

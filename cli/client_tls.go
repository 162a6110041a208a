package cli

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/http"
	"os"
	"slices"

	"sluice/conf"
	"sluice/internal/textfile"
)

// adminURL returns the address at which a configuration's admin listener is called. On its own machine it takes calls
// without TLS, so that commands there do not depend on the names in its certificate.
func adminURL(a *conf.Admin) string {
	address := dialAddress(a.Address)
	if host, _, _ := net.SplitHostPort(address); a.TLS != nil && !isThisMachine(host) {
		return "https://" + address
	}
	return address
}

func isThisMachine(host string) bool {
	ip := net.ParseIP(host)
	own, _ := net.InterfaceAddrs() // without them, TLS is used
	return host == "localhost" || ip.IsLoopback() || slices.ContainsFunc(own, func(a net.Addr) bool {
		network, ok := a.(*net.IPNet)
		return ok && network.IP.Equal(ip)
	})
}

// trust makes c accept only certificates of the authorities in a file.
func (c *Client) trust(file string) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return fmt.Errorf("read the authority of the admin listener: %w", err)
	}
	authorities := x509.NewCertPool()
	if !authorities.AppendCertsFromPEM(textfile.Decode(text)) {
		return fmt.Errorf("%s has no certificate in PEM", file)
	}
	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.TLSClientConfig = &tls.Config{RootCAs: authorities}
	c.http = &http.Client{Transport: transport}
	return nil
}

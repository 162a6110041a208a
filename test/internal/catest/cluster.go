package catest

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"strconv"
	"testing"

	"sluice/internal/testkit"
	"sluice/test/internal/drill"
)

const acmeNode = `
node: {name: "{{.Name}}", data_dir: "{{.Dir}}/data", drain_timeout: 3s}
listeners:
  - {address: "{{.Host}}:{{.HTTP}}", redirect: https}
{{- if not .Released}}
  - address: "{{.Host}}:{{.TLS}}"
    tls: {acme: {email: ops@gateway.test, domains: [api.gateway.test, www.gateway.test], url: "{{.URL}}", ca: "{{.CA}}", resolvers: ["{{.DNS}}"]{{.EAB}}}}
{{- end}}
admin: {address: "{{.Admin}}"}
cluster: {bind: "{{.Gossip}}", join: ["{{.Seed}}"], secret: "{{.Secret}}"}
limits: {anonymous: {requests: 10000000, per: 1h}}
services: {app: {upstreams: ["{{.Upstream}}"]}}
routes: [{path: /*, service: app, auth: none}]
logs: {access: {file: "off"}}
`

// Cluster has nodes with the same ports, each on a loopback address of its own, and their authority.
type Cluster struct {
	*Pebble
	Nodes         []*testkit.Gateway
	Hosts         []net.IP
	Plain, Secure string         // the ports
	Roots         *x509.CertPool // of the issued certificates
}

// NewHosts chooses the addresses and ports of three nodes.
func NewHosts(t *testing.T, config, upstream string) *Cluster {
	t.Helper()
	c := &Cluster{Plain: strconv.Itoa(testkit.FreePorts(t, 1)), Secure: strconv.Itoa(testkit.FreePorts(t, 1))}
	c.Nodes = testkit.NewCluster(t, testkit.ClusterOptions{
		Nodes: 3, Config: config, OwnHosts: true,
		Vars: map[string]any{"HTTP": c.Plain, "TLS": c.Secure, "Upstream": upstream},
	}).Nodes
	for _, g := range c.Nodes {
		c.Hosts = append(c.Hosts, net.ParseIP(g.Host))
	}
	return c
}

// NewCluster starts an authority whose certificates are valid for some seconds, and a service.
func NewCluster(t *testing.T, seconds int, eab bool) *Cluster {
	t.Helper()
	up := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "hello") }))
	t.Cleanup(up.Close)
	c := NewHosts(t, acmeNode, up.URL)
	c.Pebble = startPebble(t, seconds, eab, c.Plain, c.Secure)
	vars := map[string]any{"URL": c.URL, "CA": c.CA, "DNS": c.DNS, "Released": false, "EAB": ""}
	if eab {
		vars["EAB"] = ", eab: {key_id: " + eabKeyID + ", mac_key: " + eabKey + "}"
	}
	for _, g := range c.Nodes {
		maps.Copy(g.Vars, vars)
	}
	c.LeadTo(c.Hosts...)
	c.Roots = PoolOf(t, c.Root)
	return c
}

func (c *Cluster) Address(i int) string { return net.JoinHostPort(c.Hosts[i].String(), c.Secure) }

// Serial connects to a node as a client that verifies everything, and returns the certificate's serial number.
func (c *Cluster) Serial(i int, name string) (string, error) {
	conn, err := tls.DialWithDialer(&net.Dialer{Timeout: drill.Patience}, "tcp", c.Address(i), &tls.Config{RootCAs: c.Roots, ServerName: name})
	if err != nil {
		return "", err
	}
	defer conn.Close()
	return conn.ConnectionState().PeerCertificates[0].SerialNumber.String(), nil
}

func GetOK(client *http.Client, url string) error {
	resp, err := client.Get(url)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err == nil && (resp.StatusCode != http.StatusOK || string(body) != "hello") {
		err = fmt.Errorf("%s: %q", resp.Status, body)
	}
	return err
}

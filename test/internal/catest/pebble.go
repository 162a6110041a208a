// Package catest gives tests certificates: in files, or from Pebble, the ACME server of Let's Encrypt for tests.
package catest

import (
	"bytes"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/miekg/dns"

	"sluice/internal/testkit"
	"sluice/test/internal/gateways"
)

// Pebble is Let's Encrypt's ACME server for tests, with a DNS server of its own. Every configuration of a test with
// acme must have its url, or that of nobody on this machine: the default is Let's Encrypt itself.
type Pebble struct {
	URL    string                                // of the directory
	CA     string                                // file that verifies the certificate of url
	Root   string                                // file that verifies the issued certificates
	Pinned string                                // hash of the key of the intermediate authority, as Chromium takes it
	DNS    string                                // address of its DNS server
	Manage func(path string, body []byte) []byte // calls its management interface; without a body, by GET

	mu    sync.Mutex
	hosts []net.IP // guarded by mu; where every name leads, in turn
	asked int      // guarded by mu
}

// Credentials for authorities that open no account without them.
const eabKeyID, eabKey = "kid-1", "zWNDZM6eQGHWpSRTPal5eIUYFTu7EajVIoguysqZ9wG44nMEtx3MUAsUDkMTQ12W"

// startPebble starts an authority whose certificates are valid for some seconds. It asks for challenges at the ports,
// and with eab for credentials.
func startPebble(t *testing.T, seconds int, eab bool, httpPort, tlsPort string) *Pebble {
	t.Helper()
	p := new(Pebble)
	socket, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	names := &dns.Server{Listener: socket, Handler: dns.HandlerFunc(p.resolve)}
	go names.ActivateAndServe() // ends with Shutdown
	t.Cleanup(func() { names.Shutdown() })
	p.DNS = socket.Addr().String()
	p.Start(t, seconds, eab, httpPort, tlsPort)
	return p
}

// Start starts the authority for the DNS server p.dns. Its profile is called short.
func (p *Pebble) Start(t *testing.T, seconds int, eab bool, httpPort, tlsPort string) {
	t.Helper()
	dir := t.TempDir()
	WriteCert(t, dir, "pebble", 1, "localhost")
	address, management := testkit.FreeAddr(t), testkit.FreeAddr(t)
	config := filepath.Join(dir, "pebble.json")
	testkit.WriteTemplate(t, config, `{"pebble": {
  "listenAddress": "{{.Address}}", "managementListenAddress": "{{.Management}}", "certificate": "{{.Dir}}/pebble.pem", "privateKey": "{{.Dir}}/pebble-key.pem",
  "httpPort": {{.HTTP}}, "tlsPort": {{.TLS}}, "keyAlgorithm": "ecdsa", "caaIdentities": ["pebble.test"],
  "externalAccountBindingRequired": {{.EAB}}, "externalAccountMACKeys": {"{{.KeyID}}": "{{.Key}}"}, "profiles": {"short": {"validityPeriod": {{.Seconds}}}}}}`, map[string]any{
		"Address": address, "Management": management, "Dir": dir, "HTTP": httpPort, "TLS": tlsPort, "Seconds": seconds,
		"EAB": eab, "KeyID": eabKeyID, "Key": eabKey,
	})
	process := testkit.Start(t, testkit.Command{
		Path: "go", Args: []string{"tool", "pebble", "-config", config, "-dnsserver", p.DNS},
		Env: []string{"PEBBLE_VA_NOSLEEP=1", "PEBBLE_AUTHZREUSE=0"}, // ask at once, and for each certificate
	})
	p.URL = "https://" + Local(address) + "/dir"
	p.CA = filepath.Join(dir, "pebble.pem")
	p.Root = filepath.Join(dir, "root.pem")
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: PoolOf(t, p.CA)}}}
	p.Manage = func(path string, body []byte) (text []byte) {
		t.Helper()
		defer client.CloseIdleConnections()
		process.Eventually(testkit.Timeout, func() (err error) { // it may have to be built
			var resp *http.Response
			if url := "https://" + Local(management) + path; body == nil {
				resp, err = client.Get(url)
			} else {
				resp, err = client.Post(url, "application/json", bytes.NewReader(body))
			}
			if err != nil {
				return err
			}
			defer resp.Body.Close()
			text, err = io.ReadAll(resp.Body)
			return err
		})
		return text
	}
	gateways.ReplaceFile(t, p.Root, p.Manage("/roots/0", nil))
	block, _ := pem.Decode(p.Manage("/intermediates/0", nil))
	intermediate, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		t.Fatal(err)
	}
	key := sha256.Sum256(intermediate.RawSubjectPublicKeyInfo)
	p.Pinned = base64.StdEncoding.EncodeToString(key[:])
}

func Local(address string) string { return strings.Replace(address, "127.0.0.1", "localhost", 1) }

func PoolOf(t *testing.T, file string) *x509.CertPool {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(text)
	return pool
}

func (p *Pebble) LeadTo(hosts ...net.IP) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.hosts = hosts
}

// resolve answers for every name with another node each time.
func (p *Pebble) resolve(w dns.ResponseWriter, question *dns.Msg) {
	answer := new(dns.Msg).SetReply(question)
	if q := question.Question[0]; q.Qtype == dns.TypeA {
		p.mu.Lock()
		p.asked++
		host := p.hosts[p.asked%len(p.hosts)]
		p.mu.Unlock()
		answer.Answer = []dns.RR{&dns.A{Hdr: dns.RR_Header{Name: q.Name, Rrtype: dns.TypeA, Class: dns.ClassINET}, A: host}}
	}
	w.WriteMsg(answer) // pebble asks again
}

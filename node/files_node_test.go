package node

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"log/slog"
	"math/big"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/maxmind/mmdbwriter/mmdbtype"

	"sluice/conf"
	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/internal/testkit/geofile"
	"sluice/node/upgrade"
	"sluice/proxy"
)

// writeGeneration writes a file of each kind into a new folder. Their content has the word, which is "old" or "new".
func writeGeneration(t *testing.T, word string) (dir string) {
	dir = t.TempDir()
	isNew := word == "new"
	key := must.Get(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: word}, IPAddresses: []net.IP{{127, 0, 0, 1}},
		DNSNames: []string{"localhost"}, NotAfter: time.Now().AddDate(1, 0, 0), IsCA: true, BasicConstraintsValid: true,
		KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign | x509.KeyUsageDigitalSignature,
	}
	ca := must.Get(x509.ParseCertificate(must.Get(x509.CreateCertificate(rand.Reader, template, template, key.Public(), key))))
	template.SerialNumber, template.IsCA, template.Subject.CommonName = big.NewInt(2), false, word+"-leaf"
	leaf := must.Get(x509.CreateCertificate(rand.Reader, template, ca, key.Public(), key))
	block := func(kind string, der []byte) string {
		return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
	}
	revoke := func(serial int64) string {
		return block("X509 CRL", must.Get(x509.CreateRevocationList(rand.Reader, &x509.RevocationList{
			Number: big.NewInt(serial), ThisUpdate: time.Now().Add(-time.Hour), NextUpdate: ca.NotAfter,
			RevokedCertificateEntries: []x509.RevocationListEntry{{SerialNumber: big.NewInt(serial), RevocationTime: time.Now()}},
		}, ca, key)))
	}
	network := map[bool]string{false: "192.0.2.0/24", true: "127.0.0.0/8"}[isNew]
	for name, text := range map[string]string{
		"ca.pem": block("CERTIFICATE", ca.Raw), "cert.pem": block("CERTIFICATE", leaf),
		"key.pem":     block("PRIVATE KEY", must.Get(x509.MarshalPKCS8PrivateKey(key))),
		"revoked.pem": revoke(2), "crl.pem": revoke(3),
		"word.svg": word, "networks": network,
		"part.yaml":    "routes: [{path: /part, respond: " + word + ", auth: none}]",
		"api.json":     `{"openapi":"3.1.0","info":{"title":"a","version":"1"},"paths":{"/` + word + `":{"get":{}}}}`,
		"own.conf":     `SecRule REQUEST_URI "@contains ` + word + `" "id:1,phase:1,deny"`,
		"phrases.conf": `SecRule REQUEST_URI "@pmFromFile word.svg" "id:1,phase:1,deny"`,
		"clients.conf": `SecRule REMOTE_ADDR "@ipMatchFromFile networks" "id:1,phase:1,deny"`,
	} {
		must.Do(os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	must.Do(geofile.Write(filepath.Join(dir, "geo.mmdb"), map[string]mmdbtype.DataType{
		network: mmdbtype.Map{"country_code": mmdbtype.String("DE"), "asn": mmdbtype.String("AS64496")},
	}))
	return dir
}

// editedNode is a node in which nothing polls or watches files, so that only a reload can apply an edit.
type editedNode struct {
	app         *app
	dir, newDir string // the node's own files, which begin as the old ones, and the new ones
	address     string
	newPair     tls.Certificate
	neighbour   *httptest.Server // has the new certificate, and responds with the client's name and credential
}

// startEditedNode starts a node. In its settings, NEW is the folder of the new files, and NEIGHBOUR an address.
func startEditedNode(t *testing.T, listenerTLS, settings string) *editedNode {
	n := &editedNode{dir: writeGeneration(t, "old"), newDir: writeGeneration(t, "new"), address: testkit.FreeAddr(t)}
	must.Do(os.Rename(filepath.Join(n.newDir, "revoked.pem"), filepath.Join(n.dir, "crl.pem")))
	n.newPair = must.Get(tls.LoadX509KeyPair(filepath.Join(n.newDir, "cert.pem"), filepath.Join(n.newDir, "key.pem")))
	n.neighbour = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		name := r.Header.Get("Authorization")
		for _, c := range r.TLS.PeerCertificates {
			name += c.Subject.CommonName
		}
		w.Header().Set("Connection", "close")
		fmt.Fprintf(w, "%q", name)
	}))
	n.neighbour.TLS = &tls.Config{Certificates: []tls.Certificate{n.newPair}, ClientAuth: tls.RequestClientCert}
	n.neighbour.Config.ErrorLog = log.New(io.Discard, "", 0)
	n.neighbour.StartTLS()
	t.Cleanup(n.neighbour.Close)

	text := fmt.Sprintf("node: {data_dir: %q}\nlogs: {access: {file: off}}\nlisteners: [{address: %q, tls: {%s}}]\n",
		t.TempDir(), n.address, "certificates: [{cert: cert.pem, key: key.pem}], "+listenerTLS)
	if !strings.Contains(settings, "waf:") {
		text += "waf: {mode: off}\n"
	}
	if !strings.Contains(settings, "routes:") {
		text += "routes: [{path: /*, respond: ok, auth: none}]\n"
	}
	text = strings.NewReplacer("NEW/", n.newDir+"/", "NEIGHBOUR", n.neighbour.Listener.Addr().String()).Replace(text + settings)
	n.write("sluice.yaml", text)
	doc, problems := conf.Load(filepath.Join(n.dir, "sluice.yaml"))
	if err := problems.Err(); err != nil {
		t.Fatal(err)
	}
	quiet := slog.New(slog.DiscardHandler)
	a := must.Get(newApp(doc, quiet, new(slog.LevelVar), Options{Chain: &upgrade.Chain{}}))
	n.app = a
	a.listeners = proxy.NewListeners(a.gateway, proxy.Sockets{Listen: net.Listen, TLS: a.certs.Listener}, quiet)
	components := []component{
		background("logs", a.logs.Run, testkit.Timeout), background("policies", a.policies.Run, testkit.Timeout),
	}
	must.Do(startAll(context.Background(), components))
	t.Cleanup(func() {
		must.Do(a.listeners.Drain(context.Background(), 0))
		must.Do(stopAll(components, quiet))
	})
	if err := a.apply(doc).Err(); err != nil {
		t.Fatal(err)
	}
	a.policies.Begin()
	<-a.policies.Loaded()
	return n
}

func (n *editedNode) write(name, text string) {
	file := filepath.Join(n.dir, name)
	must.Do(os.WriteFile(file, []byte(text), 0o600))
	must.Do(os.Chtimes(file, time.Time{}, time.Now().Add(time.Minute))) // the clock of a file system is coarse
}

// get sends a request to the node with the new certificate.
func (n *editedNode) get(path string) string {
	config := &tls.Config{
		InsecureSkipVerify:   true,
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &n.newPair, nil },
	}
	return describeResponse(clientWith(config), "https://"+n.address+path)
}

func clientWith(config *tls.Config) *http.Client {
	return &http.Client{Transport: &http.Transport{TLSClientConfig: config, DisableKeepAlives: true}, Timeout: testkit.Timeout}
}

// describeResponse returns the name of the server, the status and the body, or the error.
func describeResponse(client *http.Client, url string) string {
	r := must.Get(http.NewRequest(http.MethodGet, url, nil))
	r.Host = "localhost"
	r.Header.Set("Accept", "text/html")
	response, err := client.Do(r)
	if err != nil {
		return err.Error()
	}
	defer response.Body.Close()
	body, _ := io.ReadAll(response.Body)
	return fmt.Sprintf("%s: status %d %s", response.TLS.PeerCertificates[0].Subject.CommonName, response.StatusCode, body)
}

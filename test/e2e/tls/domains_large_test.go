package tls

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"math/big"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
	"sluice/tenant/store"
	"sluice/test/internal/gateways"
)

// TestCustomerDomainsTenThousand prints what 10,000 finished domains cost a node, beside a node with one. The
// certificates are written to the database, not ordered.
func TestCustomerDomainsTenThousand(t *testing.T) {
	long.Only(t, "large")
	for _, count := range []int{1, 10_000} {
		t.Run(strconv.Itoa(count), func(t *testing.T) {
			p := newPlatform(t)
			n := p.node(0, "", "")
			n.Stop()
			fillDomains(t, p, filepath.Join(n.Dir, "data/sluice.db"), count)
			n.Start()
			testkit.Await(t, "the copies", func() bool {
				copies, _ := os.ReadDir(filepath.Join(n.Dir, "data/certificates"))
				return len(copies) == count
			})
			n.Stop()
			n.Start()
			start := gateways.ProcessorTime(t, n.PID())
			handshakes := func(names int) time.Duration {
				const rounds = 10_000
				before := gateways.ProcessorTime(t, n.PID())
				for i := range rounds {
					name := fmt.Sprintf("api.tenant-%d.test", i%min(names, count))
					conn, err := tls.Dial("tcp", n.address, &tls.Config{ServerName: name, InsecureSkipVerify: true})
					if err != nil {
						t.Fatal(err)
					}
					if err := conn.ConnectionState().PeerCertificates[0].VerifyHostname(name); err != nil {
						t.Fatal(err)
					}
					conn.Close()
				}
				return (gateways.ProcessorTime(t, n.PID()) - before) / rounds
			}
			same, each := handshakes(1), handshakes(count)
			heap := testkit.NewClient(t, n.AdminURL).Get("/debug/pprof/heap?debug=1&gc=1", testkit.Bearer(domainsToken))
			status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", n.PID()))
			t.Logf("processor time: start %s, handshake for one name %s, for each name in turn %s; then %s, %s", start, same,
				each, regexp.MustCompile(`HeapAlloc = \d+`).Find(heap.Body), regexp.MustCompile(`VmRSS:.*`).Find(status))
		})
	}
}

func fillDomains(t *testing.T, p *platform, file string, count int) {
	t.Helper()
	must := func(err error) {
		if t.Helper(); err != nil {
			t.Fatal(err)
		}
	}
	db, err := store.Open(store.Options{URL: "sqlite://" + file})
	must(err)
	defer db.Close()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(err)
	keyDER, err := x509.MarshalECPrivateKey(key)
	must(err)
	now, authority := time.Now().Truncate(time.Second), sha256.Sum256([]byte(p.audit.url))
	var domains []store.Object
	for i := range count {
		tenant := fmt.Sprint("tenant-", i)
		name := "api." + tenant + ".test"
		p.records.AddDNSCNAMERecord(name, "edge.platform.test")
		leaf := &x509.Certificate{
			SerialNumber: big.NewInt(int64(i + 1)), DNSNames: []string{name}, NotBefore: now, NotAfter: now.AddDate(0, 0, 90),
		}
		der, err := x509.CreateCertificate(rand.Reader, leaf, leaf, key.Public(), key)
		must(err)
		issued, err := json.Marshal(map[string]any{
			"id": name, "authority": fmt.Sprintf("%x", authority[:16]), "at": now, "not_before": now, "not_after": leaf.NotAfter,
		})
		must(err)
		_, err = db.SetCertificate(t.Context(), name, issued, append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}),
			pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: keyDER})...))
		must(err)
		domains = append(domains, store.Object{
			Kind: store.KindDomain, ID: name, Body: fmt.Appendf(nil, `{"tenant":%q}`, tenant), UpdatedMS: now.UnixMilli(),
		})
		if len(domains) == 200 || i == count-1 {
			must(db.Mirror(t.Context(), domains))
			domains = nil
		}
	}
}

package acme

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"log/slog"
	"math/big"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/caddyserver/certmagic"
	"go.uber.org/goleak"

	"sluice/cluster/replicated"
	"sluice/conf"
	"sluice/internal/task"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// office is an authority that issues at once. The tests of real challenges are in test/acme_test.go.
type office struct {
	life time.Duration
	key  *ecdsa.PrivateKey

	mu     sync.Mutex
	closed error       // why it issues nothing now
	orders []time.Time // also those that it refused
}

func newOffice(t *testing.T, life time.Duration) *office {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return &office{life: life, key: key}
}

func (o *office) close(err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.closed = err
}

// since returns when orders came, and forgets them.
func (o *office) since(began time.Time) (after []time.Duration) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, at := range o.orders {
		after = append(after, at.Sub(began).Truncate(time.Minute))
	}
	o.orders = nil
	return after
}

// desk is where the office takes orders under the name of the authority.
type desk struct {
	*office
	order order
}

func (d desk) IssuerKey() string { return issuerKey(d.order.settings) }

func (o *office) Issue(ctx context.Context, csr *x509.CertificateRequest) (*certmagic.IssuedCertificate, error) {
	if err := sleep(ctx, 3*time.Second); err != nil { // an order takes a while
		return nil, err
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	now := time.Now()
	o.orders = append(o.orders, now)
	if o.closed != nil {
		return nil, o.closed
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(now.UnixNano()), Subject: pkix.Name{CommonName: "office"}, DNSNames: csr.DNSNames,
		NotBefore: now, NotAfter: now.Add(o.life),
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, csr.PublicKey, o.key)
	if err != nil {
		return nil, err
	}
	return &certmagic.IssuedCertificate{Certificate: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})}, nil
}

var settings = conf.ACME{Domains: []string{"API.example.com"}, URL: "https://127.0.0.1:1/nobody"}

type node struct {
	*Manager
	run *task.Task
}

// startNodes starts managers whose entries reach each other at once. It is called in a bubble of synctest.
func startNodes(t *testing.T, o *office, names ...string) []*node {
	t.Helper()
	nodes := make([]*node, len(names))
	for i, name := range names {
		entries, err := replicated.Open(replicated.Options{Node: uint64(i + 1)})
		if err != nil {
			t.Fatal(err)
		}
		m := New(Options{Entries: entries, Node: name, Clustered: len(names) > 1, Log: slog.New(slog.DiscardHandler), Changed: func() {}})
		m.issuer = func(i order) certmagic.Issuer { return desk{o, i} }
		m.Use([]conf.Listener{{TLS: &conf.TLS{ACME: &settings}}})
		nodes[i] = &node{Manager: m}
	}
	for _, n := range nodes {
		n.o.Entries.OnChange(func(list []*replicated.Version) {
			for _, other := range nodes {
				if other != n {
					other.o.Entries.Merge(list)
				}
			}
		})
		n.run = task.Start(n.Run)
	}
	return nodes
}

func (n *node) end(t *testing.T) {
	t.Helper()
	if err := n.run.Stop(context.Background()); err != nil {
		t.Error(err)
	}
}

// serial returns which certificate a node has, or 0.
func (n *node) serial() int64 {
	if list := n.Certificates(settings); len(list) > 0 {
		return list[0].Leaf.SerialNumber.Int64()
	}
	return 0
}

// holds reports whether a node has the lock of the domain.
func (n *node) holds() bool {
	n.storage.mu.Lock()
	defer n.storage.mu.Unlock()
	return n.storage.held["issue_cert_api.example.com"] != nil
}

const day = 24 * time.Hour

func TestACertificateIsRenewedWhenAThirdOfItsLifeIsLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began, o := time.Now(), newOffice(t, 90*day)
		n := startNodes(t, o, "a")[0]
		time.Sleep(time.Minute)
		first := n.serial()
		if got := o.since(began); first == 0 || len(got) != 1 {
			t.Fatalf("certificate %d after the orders %v, want one at once", first, got)
		}
		time.Sleep(59 * day)
		if got := o.since(began); n.serial() != first || len(got) > 0 {
			t.Errorf("orders %v although a third of the life is left", got)
		}
		time.Sleep(2 * day)
		if got := o.since(began); n.serial() == first || len(got) != 1 || got[0] != 60*day {
			t.Errorf("orders at %v, want one after 60 days; renewed: %v", got, n.serial() != first)
		}
		n.end(t)
	})
}

func TestAFailureLeavesTheCertificateInForceAndIsTriedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOffice(t, 90*day)
		n := startNodes(t, o, "a")[0]
		time.Sleep(59 * day)
		first := n.serial()
		o.close(errors.New("<closed for the holidays>"))
		o.since(time.Now())
		time.Sleep(day)
		failing := time.Now()
		time.Sleep(4 * time.Hour)
		minutes := []int{0, 2, 6, 14, 30, 62, 122, 182} // let's Encrypt allows five failures in an hour
		got := o.since(failing)
		for i, at := range got {
			if i < len(minutes) && at != time.Duration(minutes[i])*time.Minute {
				t.Errorf("try %d after %s, want %d minutes", i+1, at, minutes[i])
			}
		}
		f := n.Failures()
		if n.serial() != first || len(got) < len(minutes) || len(f) != 1 || f[0].Domain != "api.example.com" || f[0].Tries != len(got) || n.Trouble() == nil {
			t.Errorf("another certificate: %v, %d tries, %+v, %v", n.serial() != first, len(got), f, n.Trouble())
		}
		o.close(nil)
		time.Sleep(longestWait + time.Minute)
		if n.serial() == first || len(n.Failures()) > 0 || n.Trouble() != nil {
			t.Errorf("renewed when the authority is back: %v; %+v", n.serial() != first, n.Failures())
		}
		n.end(t)
	})
}

// TestClocksThatDisagree: a certificate that is due at once must not cause one order after the other.
func TestClocksThatDisagree(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began, o := time.Now(), newOffice(t, -day)
		n := startNodes(t, o, "a")[0]
		time.Sleep(time.Hour)
		if got := o.since(began); len(got) > 5 || n.Trouble() == nil {
			t.Errorf("%d orders in an hour, %v", len(got), n.Trouble())
		}
		n.end(t)
	})
}

// TestAFullStore: a node that cannot record a failure waits all the same.
func TestAFullStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		entries, err := replicated.Open(replicated.Options{MaxKinds: 1})
		if err != nil {
			t.Fatal(err)
		}
		if err := entries.Set("other", "x", nil, time.Time{}); err != nil {
			t.Fatal(err)
		}
		m := New(Options{Entries: entries, Log: slog.New(slog.DiscardHandler), Changed: func() {}})
		m.Use([]conf.Listener{{TLS: &conf.TLS{ACME: &settings}}})
		run := task.Start(m.Run)
		time.Sleep(2*longestWait + time.Minute)
		if n := m.failed.Load(); n != 3 {
			t.Errorf("%d tries in two hours, want 3", n)
		}
		if err := run.Stop(context.Background()); err != nil {
			t.Error(err)
		}
	})
}

func TestOneNodeOrdersForAll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began, o := time.Now(), newOffice(t, 90*day)
		o.close(errors.New("closed"))
		nodes := startNodes(t, o, "a", "b", "c")
		time.Sleep(90 * time.Second)
		if got := o.since(began); len(got) != 1 {
			t.Errorf("orders %v while the authority fails, want one", got)
		}
		o.close(nil)
		time.Sleep(2 * time.Minute)
		for _, n := range nodes {
			if n.serial() == 0 || n.serial() != nodes[0].serial() {
				t.Errorf("node %s has the certificate %d, and the first node %d", n.o.Node, n.serial(), nodes[0].serial())
			}
		}
		if got := o.since(began); len(got) != 1 {
			t.Errorf("orders %v, want one", got)
		}
		for _, n := range nodes {
			n.end(t)
		}
	})
}

// TestAnotherNodeTakesOver: the node that orders a certificate is killed, so it never unlocks the domain.
func TestAnotherNodeTakesOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOffice(t, 90*day)
		nodes := startNodes(t, o, "a", "b")
		time.Sleep(joinWait + 2*time.Second)
		killed, other := nodes[0], nodes[1]
		if killed.holds() == other.holds() {
			t.Fatal("not exactly one of the nodes orders the certificate")
		}
		if other.holds() {
			killed, other = other, killed
		}
		killed.o.Entries.OnChange(nil)
		killed.o.Entries.Freeze()
		time.Sleep(lockLife + 10*time.Second)
		if other.serial() == 0 {
			t.Error("no certificate after the other node was killed")
		}
		killed.end(t)
		other.end(t)
	})
}

// TestASuccessorTakesItsLocks: a process that replaces another one of the same node waits for no lock of that one.
func TestASuccessorTakesItsLocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		entries, err := replicated.Open(replicated.Options{})
		if err != nil {
			t.Fatal(err)
		}
		o := Options{Entries: entries, Node: "a", Log: slog.New(slog.DiscardHandler)}
		before, after := New(o), New(o)
		if err := before.storage.Lock(t.Context(), "x"); err != nil {
			t.Fatal(err)
		}
		defer before.storage.Unlock(t.Context(), "x")
		began := time.Now()
		if err := after.storage.Lock(t.Context(), "x"); err != nil || time.Since(began) > time.Second {
			t.Errorf("%v after %s", err, time.Since(began))
		}
		if err := after.storage.Unlock(t.Context(), "x"); err != nil {
			t.Error(err)
		}
	})
}

func TestACertificateStaysUntilAnotherAuthorityHasIssuedOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOffice(t, 90*day)
		n := startNodes(t, o, "a")[0]
		time.Sleep(time.Minute)
		first, next := n.serial(), settings
		next.URL = "https://127.0.0.1:1/other"
		o.close(errors.New("closed"))
		n.Use([]conf.Listener{{TLS: &conf.TLS{ACME: &next}}})
		serial := func() int64 { return n.Certificates(next)[0].Leaf.SerialNumber.Int64() }
		time.Sleep(time.Minute)
		if got := serial(); got != first {
			t.Errorf("certificate %d while the new authority has issued none, want %d", got, first)
		}
		o.close(nil)
		time.Sleep(time.Hour)
		if got := serial(); got == first {
			t.Error("the new authority's certificate is not used")
		}
		n.end(t)
	})
}

func TestRemovedDomainsAreForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := startNodes(t, newOffice(t, 90*day), "a")[0]
		time.Sleep(time.Minute)
		n.Use(nil)
		time.Sleep(90*day + keepExpired + 2*day)
		if got := n.storage.files(); len(got) > 0 {
			t.Errorf("files %v are left", got)
		}
		n.o.Entries.Sweep()
		if got := n.o.Entries.Snapshot(partKind); len(got) > 0 {
			t.Errorf("%d parts are left", len(got))
		}
		n.end(t)
	})
}

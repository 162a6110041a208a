package acme

import (
	"context"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"log/slog"
	"math/big"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sluice/cluster/replicated"
	"sluice/conf"
	"sluice/internal/task"
	"sluice/internal/wait"
	"sluice/tls/acmedns"
)

// fakeCA is a CA and a DNS server in simulated time. The tests with real ones are in test/.
type fakeCA struct {
	lifetime       time.Duration
	dir            func() string
	windowRequests atomic.Int64 // for renewal information

	mu          sync.Mutex
	closed      error     // why it issues nothing now
	until       time.Time // what it says with that
	refusing    bool      // challenges fail
	renewalInfo window
	verdict     acmedns.Verdict // of all names
	noAddress   bool            // likewise
	orders      []time.Time     // also those that it refused
	all         []request
}

func newFakeCA(t *testing.T, lifetime time.Duration) *fakeCA {
	return &fakeCA{lifetime: lifetime, dir: t.TempDir, verdict: acmedns.Right}
}

func (o *fakeCA) change(f func()) {
	o.mu.Lock()
	defer o.mu.Unlock()
	f()
}

func (o *fakeCA) close(err error) { o.change(func() { o.closed = err }) }
func (o *fakeCA) refuse(all bool) { o.change(func() { o.refusing = all }) }
func (o *fakeCA) suggest(start, end time.Time) {
	o.change(func() { o.renewalInfo = window{Start: start, End: end} })
}

func (o *fakeCA) requests() (list []request) {
	o.change(func() { list = slices.Clone(o.all) })
	return list
}

// since returns when orders came, and forgets them.
func (o *fakeCA) since(began time.Time) (after []time.Duration) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, at := range o.orders {
		after = append(after, at.Sub(began).Truncate(time.Minute))
	}
	o.orders = nil
	return after
}

// fakeClient is the fakeCA as the manager sees it.
type fakeClient struct{ *fakeCA }

func (fakeClient) issuers(context.Context) []string  { return nil }
func (fakeClient) openAccount(context.Context) error { return nil }
func (fakeClient) close()                            {}

func (d fakeClient) window(context.Context, string) (w window, err error) {
	d.windowRequests.Add(1)
	if d.change(func() { w = d.renewalInfo }); w.End.IsZero() {
		err = errors.ErrUnsupported
	}
	return w, err
}

func (d fakeClient) issue(ctx context.Context, r request) (outcome, error) {
	if err := wait.Sleep(ctx, 3*time.Second); err != nil { // an order takes a while
		return outcome{}, err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	now := time.Now()
	d.orders, d.all = append(d.orders, now), append(d.all, r)
	switch {
	case d.closed != nil:
		return outcome{ordered: true, retryAfter: d.until}, d.closed
	case d.refusing:
		return outcome{ordered: true, challengeFailed: true}, errors.New(r.challenge + " is refused")
	}
	text, err := certificateFor(r.domain, int64(len(d.all)), now, d.lifetime)
	return outcome{ordered: true, finalized: true, pem: text}, err
}

func certificateFor(domain string, serial int64, from time.Time, lifetime time.Duration) ([]byte, error) {
	key, text := newKey()
	template := &x509.Certificate{
		SerialNumber: big.NewInt(serial), DNSNames: []string{domain}, NotBefore: from, NotAfter: from.Add(lifetime),
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	return append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), text...), err
}

var settings = conf.ACME{
	Domains: []string{"API.example.com"}, URL: "https://127.0.0.1:1/nobody", GiveUp: conf.Duration(7 * day),
}

// manager returns a manager with the settings that asks nobody but the fakeCA.
func (o *fakeCA) manager(options Options) *Manager {
	options.Log, options.Changed, options.Dir = slog.New(slog.DiscardHandler), func() {}, o.dir()
	options.Served = func() map[string]time.Time { return nil }
	m := New(options)
	m.connect = func(*setup) caClient { return fakeClient{o} }
	m.lookUpDNS = func(context.Context, *name) (f acmedns.Finding, err error) {
		if o.change(func() { f.Verdict, f.NoAddress, f.Seen = o.verdict, o.noAddress, fmt.Sprint(o.noAddress) }); f.Verdict == acmedns.Unknown {
			err = errors.New("no response")
		}
		return f, err
	}
	m.Use([]conf.Listener{{TLS: &conf.TLS{ACME: &settings}}})
	return m
}

type node struct {
	*Manager
	run *task.Task
}

// startNodes starts managers whose entries reach each other at once. It is called in a bubble of synctest.
func startNodes(t *testing.T, o *fakeCA, names ...string) []*node {
	t.Helper()
	nodes := make([]*node, len(names))
	for i, name := range names {
		entries, err := replicated.Open(replicated.Options{Node: uint64(i + 1)})
		if err != nil {
			t.Fatal(err)
		}
		nodes[i] = &node{Manager: o.manager(Options{Entries: entries, Node: name, Clustered: len(names) > 1})}
	}
	for _, n := range nodes {
		n.o.Entries.OnChange(func(list []*replicated.Version) {
			for _, other := range nodes {
				if other != n {
					other.o.Entries.Merge(list)
				}
			}
		})
		n.run = task.Start(func(ctx context.Context) error {
			time.Sleep(time.Nanosecond) // the bubble's clock moves only when the test has applied its own settings
			return n.Run(ctx)
		})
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
	_, held := n.locker.held.Load("issue_cert_api.example.com")
	return held
}

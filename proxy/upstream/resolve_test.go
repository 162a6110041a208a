package upstream

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"sluice/conf"
	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
)

// names is a resolver whose responses a test sets. Without addresses it says that the name does not exist.
type names struct {
	mu    sync.Mutex
	list  []string
	fails map[string]bool // by network
}

func (n *names) set(list ...string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.list, n.fails = list, nil
}

func (n *names) fail(networks ...string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.fails = make(map[string]bool)
	for _, network := range networks {
		n.fails[network] = true
	}
}

func (n *names) Resolve(_ context.Context, network, host string) (found []netip.Addr, err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.fails[network] {
		return nil, &net.DNSError{Err: "server misbehaving", Name: host, IsTemporary: true}
	}
	for _, text := range n.list {
		if a := netip.MustParseAddr(text); a.Is4() == (network == "ip4") {
			found = append(found, a)
		}
	}
	if len(found) == 0 && len(n.list) > 0 { // as for a name in /etc/hosts
		return nil, &net.AddrError{Err: "no suitable address found", Addr: host}
	}
	if len(found) == 0 {
		return nil, &net.DNSError{Err: "no such host", Name: host, IsNotFound: true}
	}
	slices.Reverse(found) // resolvers change the order
	return found, nil
}

// addresses returns the addresses to which requests go now.
func addresses(s *Service) string {
	var list []string
	for _, m := range s.table.Load().members {
		list = append(list, m.Address())
	}
	slices.Sort(list)
	return strings.Join(list, " ")
}

func TestANameIsFollowedInDNS(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var dns names
		r := NewRegistry(Options{Resolve: dns.Resolve, Dial: new(container).dial})
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan error)
		go func() { ended <- r.Run(ctx) }()
		defer func() { cancel(); <-ended }()
		dns.fail("ip4", "ip6")
		s := use(t, r, conf.Service{}, "http://items:8000", "http://127.0.0.9:8000")
		const other, three = "127.0.0.9:8000", "127.0.0.1:8000 127.0.0.2:8000 [::1]:8000"
		for _, step := range []struct {
			name   string
			change func()
			want   string
		}{
			{"the resolver fails at the start", func() {}, ""},
			{"one address", func() { dns.set("127.0.0.1") }, "127.0.0.1:8000"},
			{"three, of both families", func() { dns.set("127.0.0.2", "127.0.0.1", "::1") }, three},
			{"the name has no address any more", func() { dns.set() }, three},
			{"the resolver fails", func() { dns.fail("ip4", "ip6") }, three},
			{"it fails for one family", func() { dns.set("127.0.0.3"); dns.fail("ip6") }, "127.0.0.3:8000 [::1]:8000"},
			{"others", func() { dns.set("127.0.0.4", "127.0.0.3", "127.0.0.4") }, "127.0.0.3:8000 127.0.0.4:8000"},
		} {
			step.change()
			synctest.Sleep(lookupInterval + minLookupInterval)
			got := strings.Join(slices.DeleteFunc(strings.Fields(addresses(s)), func(a string) bool { return a == other }), " ")
			if got != step.want {
				t.Errorf("%s: requests go to %q, want %q", step.name, got, step.want)
			}
		}
		use(t, r, conf.Service{}, "http://127.0.0.9:8000") // the name is not in use any more
		if len(r.names) != 0 {
			t.Errorf("%d names are followed, want none", len(r.names))
		}
	})
}

func TestAddressesShareTheWeightOfTheirName(t *testing.T) {
	for _, balance := range []string{"round_robin", "hash"} {
		t.Run(balance, func(t *testing.T) {
			var dns names
			dns.set("127.0.0.1", "127.0.0.2", "127.0.0.3")
			r := running(t, Options{Resolve: dns.Resolve})
			upstreams := []conf.Upstream{{URL: "http://name", Weight: 2}, {URL: "http://127.0.0.9"}}
			s := use(t, r, conf.Service{Balance: balance, Upstreams: upstreams})
			testkit.Await(t, "the name has its addresses", func() bool { return len(s.table.Load().members) == 4 })
			got := make(map[string]int)
			for i := range uint64(9000) {
				got[s.Pick(mix(i), nil).addr]++
			}
			for address, n := range got {
				want := 2000 // its share of two thirds
				if address == "127.0.0.9:80" {
					want = 3000
				}
				if n < want*9/10 || n > want*11/10 {
					t.Errorf("%s has %d of 9000 requests, want about %d", address, n, want)
				}
			}
		})
	}
}

// localhost stands for 127.0.0.1 and ::1, and many services listen on only one of them.
func TestAnAddressWhereNobodyListensLosesNoRequest(t *testing.T) {
	_, port, _ := net.SplitHostPort(strings.TrimPrefix(serve(t, func(w http.ResponseWriter, r *http.Request) {
		io.WriteString(w, r.Host)
	}), "http://"))
	var dns names
	dns.set("127.0.0.1", "::1")
	r := running(t, Options{Resolve: dns.Resolve})
	s := use(t, r, conf.Service{Health: &conf.Health{Path: "/"}}, "http://localhost:"+port)
	testkit.Await(t, "the refusing address gets no requests", func() bool { return addresses(s) == "127.0.0.1:"+port })
	out := get("/")
	out.Host = ""
	if _, host := fetch(t, s.Pick(0, nil), out); host != "localhost:"+port {
		t.Errorf("the service was asked for %q, want the name", host)
	}
	status := r.Status()[0].Endpoints[0]
	if status.State != Healthy || len(status.Addresses) != 2 || status.Exchanges != 1 {
		t.Errorf("%+v: the upstream works", status)
	}
}

// The certificate is for the name, at any of its addresses.
func TestTLSOfAnAddressIsForItsName(t *testing.T) {
	s := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.WriteString(w, r.TLS.ServerName)
	}))
	defer s.Close()
	var dns names
	dns.set("127.0.0.1")
	_, port, _ := net.SplitHostPort(s.Listener.Addr().String())
	r := running(t, Options{TLS: trust(s), Resolve: dns.Resolve})
	svc := use(t, r, conf.Service{}, "https://example.com:"+port) // the name in httptest's certificate
	testkit.Await(t, "the name has its address", func() bool { return addresses(svc) != "" })
	if _, name := fetch(t, svc.Pick(0, nil), get("/")); name != "example.com" {
		t.Errorf("TLS asked for %q", name)
	}
}

// The counters of a name never decrease, although its addresses change.
func TestCountersOfANameOutliveItsAddresses(t *testing.T) {
	long.Test(t)
	var dns names
	dns.set("127.0.0.1")
	r := running(t, Options{Resolve: dns.Resolve})
	s := use(t, r, conf.Service{Eject: &conf.Eject{Errors: 1, Max: 1}}, "http://name:1")
	testkit.Await(t, "the name has its address", func() bool { return addresses(s) == "127.0.0.1:1" })
	e := s.Pick(0, nil)
	for range 3 {
		e.load.Add(loadBegin)
		e.load.Add(loadEnd)
		e.noteFailure(0, &Error{Kind: Reset})
	}
	dns.set("127.0.0.2")
	s.listed()[0].lookupSoon()
	testkit.Await(t, "the name has another address", func() bool { return addresses(s) == "127.0.0.2:1" })
	got := r.Status()[0].Endpoints[0]
	if got.Exchanges != 3 || got.Failures != 3 || got.Ejections != 1 || got.State != Healthy {
		t.Errorf("%+v: want 3 exchanges, 3 failures, 1 ejection, and healthy", got)
	}
}

// A successor starts with the addresses that its predecessor knew, and accepts a handover without addresses.
func TestHandoverOfAddresses(t *testing.T) {
	var dns names
	dns.set("127.0.0.1", "127.0.0.2")
	old := running(t, Options{Resolve: dns.Resolve})
	c := conf.Service{Eject: &conf.Eject{Errors: 1, For: conf.Duration(time.Hour)}}
	s := use(t, old, c, "http://name:1")
	testkit.Await(t, "the name has its addresses", func() bool { return len(s.table.Load().members) == 2 })
	s.endpoints()[0].noteFailure(0, &Error{Kind: Reset})

	silent := func(context.Context, string, string) ([]netip.Addr, error) { return nil, errors.New("no response") }
	successor := NewRegistry(Options{Resolve: silent})
	if err := successor.Import(old.Export()); err != nil {
		t.Fatal(err)
	}
	if got := addresses(use(t, successor, c, "http://name:1")); got != "127.0.0.2:1" {
		t.Errorf("the successor sends requests to %q, want 127.0.0.2:1", got)
	}

	released := `{"version": 1, "endpoints": [
		{"service": "test", "url": "http://name:1", "healthy": false, "answered": true}]}`
	successor = running(t, Options{Resolve: dns.Resolve})
	if err := successor.Import([]byte(released)); err != nil {
		t.Fatal(err)
	}
	c.Health = &conf.Health{Interval: conf.Duration(time.Hour), Unhealthy: 9}
	s = use(t, successor, c, "http://name:1")
	testkit.Await(t, "the name has its addresses", func() bool { return len(s.endpoints()) == 2 })
	for _, a := range successor.Status()[0].Endpoints[0].Addresses {
		if a.State != Unhealthy {
			t.Errorf("%+v: the predecessor found the name unhealthy", a)
		}
	}
}

// An endpoint that refuses connections has none in flight, so least_request would choose it every time.
func TestAnUnreachableEndpointGetsNoRequests(t *testing.T) {
	var log strings.Builder
	var mu sync.Mutex
	dialled := make(map[string]int)
	up := map[string]bool{"127.0.0.1:1": true}
	dial := func(ctx context.Context, _, address string) (net.Conn, error) {
		mu.Lock()
		defer mu.Unlock()
		dialled[address]++
		if !up[address] {
			return nil, errors.New("connection refused")
		}
		near, far := net.Pipe()
		go func() {
			defer far.Close()
			buf := make([]byte, 4096)
			for {
				if _, err := far.Read(buf); err != nil {
					return
				}
				io.WriteString(far, "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")
			}
		}()
		return near, nil
	}
	synctest.Test(t, func(t *testing.T) {
		r := NewRegistry(Options{Dial: dial, Log: slog.New(slog.NewTextHandler(&log, nil))})
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan error)
		go func() { ended <- r.Run(ctx) }()
		defer func() { cancel(); <-ended }()
		s := use(t, r, conf.Service{}, "http://127.0.0.1:1", "http://127.0.0.2:1", "http://127.0.0.3:1")
		request := func() {
			t.Helper()
			var tried Tried
			for {
				e := s.Pick(0, &tried)
				_, err := exchange(e, get("/"), new(Response))
				if err == nil {
					return
				}
				tried.Add(e)
				if !s.CanTryAnother(&tried, err) {
					t.Fatalf("no other endpoint after %v", err)
				}
			}
		}
		for range 200 { // too quickly for the registry to try a connection in between
			request()
		}
		if want := map[string]int{"127.0.0.1:1": 1, "127.0.0.2:1": 1, "127.0.0.3:1": 1}; !maps.Equal(dialled, want) {
			t.Errorf("dialled %v, want %v", dialled, want)
		}
		mu.Lock()
		up["127.0.0.2:1"] = true
		mu.Unlock()
		synctest.Sleep(retryConnect + 2*tick)
		if got := len(s.table.Load().members); got != 2 {
			t.Errorf("%d endpoints have requests once a second one is back, want 2", got)
		}
		// All endpoints fail and one recovers: requests reach it before any check has noticed.
		mu.Lock()
		clear(up)
		mu.Unlock()
		for _, m := range s.listed() {
			m.pool.closeIdle()
			m.noteFailure(0, &Error{Kind: Connect, Cause: errors.New("connection refused")})
		}
		mu.Lock()
		up["127.0.0.3:1"] = true
		mu.Unlock()
		request()
	})
	got := log.String()
	if strings.Count(got, "accepts no connections") != 4 || !strings.Contains(got, "accepts connections again") {
		t.Errorf("log:\n%s", got)
	}
}

// A service always has an endpoint while one passes its checks.
func TestAPassedCheckEndsAnEjection(t *testing.T) {
	url := serve(t, func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, r.Host) })
	c := conf.Service{
		Eject:  &conf.Eject{Errors: 1, For: conf.Duration(time.Hour)},
		Health: &conf.Health{Interval: conf.Duration(5 * time.Millisecond)},
	}
	r := running(t, Options{})
	s := use(t, r, c, url, "http://127.0.0.1:1")
	e := s.listed()[0].Endpoint
	for range 3 {
		e.noteFailure(0, &Error{Kind: Reset})
		if e.status(1).Ejections == 0 {
			t.Fatal("it was not ejected")
		}
		testkit.Await(t, "the endpoint is healthy", func() bool {
			passTrials(s)
			return e.status(1).State == Healthy
		})
	}
}

// Some services respond only for their own host name, so health checks send it.
func TestHealthChecksNameTheHost(t *testing.T) {
	asked := make(chan string, 1)
	url := serve(t, func(w http.ResponseWriter, r *http.Request) {
		select {
		case asked <- r.Host:
		default:
		}
	})
	r := running(t, Options{})
	for _, host := range []string{"api.example", "other.example:8443", ""} {
		use(t, r, conf.Service{Host: host, Health: &conf.Health{Interval: conf.Duration(5 * time.Millisecond)}}, url)
		want := host
		if want == "" {
			want = strings.TrimPrefix(url, "http://")
		}
		testkit.Await(t, "a check for "+want, func() bool { return <-asked == want })
	}
}

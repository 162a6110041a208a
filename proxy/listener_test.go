package proxy

import (
	"crypto/tls"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"testing"
	"time"

	"sluice/conf"
	"sluice/internal/must"
)

func reload(t *testing.T, listeners *Listeners, list ...conf.Listener) {
	t.Helper()
	prepared, problems := listeners.Prepare(&conf.Document{Listeners: list})
	if prepared == nil {
		t.Fatal(problems)
	}
	listeners.Commit(prepared)
}

// slowUnlisten is a socket whose server has ended by the time Unlisten returns, as on a busy machine.
type slowUnlisten struct {
	net.Listener
	ended <-chan struct{}
}

func (s *slowUnlisten) Unlisten() {
	s.Close()
	<-s.ended
}

func TestANodeStaysReadyWhenAListenerIsRemoved(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(seen), "")
	socket := new(slowUnlisten)
	listeners := NewListeners(g.Gateway, Sockets{Listen: func(network, _ string) (_ net.Listener, err error) {
		socket.Listener, err = net.Listen(network, "127.0.0.1:0")
		return socket, err
	}}, slog.New(slog.DiscardHandler))
	reload(t, listeners, conf.Listener{Address: ":10000"})
	socket.ended = listeners.open[":10000"].ended
	reload(t, listeners)
	listeners.Drain(t.Context(), 0)
	_, reasons := g.deps.Health.Ready()
	for _, r := range reasons {
		if r.Name == "listener :10000" {
			t.Errorf("the node is not ready: %s", r.Reason)
		}
	}
}

// duplicable is a socket like those of a node.
type duplicable struct{ *net.TCPListener }

func (d duplicable) Duplicate() (net.Listener, error) {
	f, err := d.File()
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return net.FileListener(f)
}

func TestAConnectionFromBeforeTheEndOfTLSGetsItsHandshake(t *testing.T) {
	g, other := newFixture(t, http.HandlerFunc(seen), ""), httptest.NewTLSServer(nil)
	defer other.Close()
	socket := duplicable{must.Get(net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}))}
	listeners := NewListeners(g.Gateway, Sockets{
		Listen: func(string, string) (net.Listener, error) { return socket, nil },
		TLS:    func(conf.TLS) (*tls.Config, error) { return other.TLS, nil },
	}, slog.New(slog.DiscardHandler))
	defer listeners.Drain(t.Context(), 0)
	reload(t, listeners, conf.Listener{Address: ":10000", TLS: new(conf.TLS)})
	trusting := other.Client().Transport.(*http.Transport).TLSClientConfig.Clone()
	trusting.ServerName = "example.com"
	silent := tls.Client(must.Get(net.Dial("tcp", socket.Addr().String())), trusting)
	defer silent.Close()
	must.Get(tls.Dial("tcp", socket.Addr().String(), trusting)).Close() // so the first one is accepted, too

	reload(t, listeners, conf.Listener{Address: ":10000"})
	if err := silent.Handshake(); err != nil {
		t.Errorf("the handshake has failed: %v", err)
	}
}

func TestOnlyLoadBalancersGetTheLongIdleTimeout(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(seen), "")
	trusted := []conf.Prefix{{Prefix: netip.MustParsePrefix("10.0.0.0/8")}}
	ownTimeout := conf.ListenerTimeouts{Idle: conf.Duration(75 * time.Second)}
	for name, c := range map[string]struct {
		listener conf.Listener
		peer     string
		want     bool
	}{
		"a trusted proxy":    {conf.Listener{TrustedProxies: trusted}, "10.0.0.1:1", true},
		"a client":           {conf.Listener{TrustedProxies: trusted}, "192.0.2.1:1", false},
		"the PROXY protocol": {conf.Listener{TrustedProxies: trusted, ProxyProtocol: true}, "10.0.0.1:1", false},
		"timeout.idle":       {conf.Listener{TrustedProxies: trusted, Timeout: ownTimeout}, "10.0.0.1:1", false},
	} {
		listeners := NewListeners(g.Gateway, Sockets{Listen: func(network, _ string) (net.Listener, error) {
			return net.Listen(network, "127.0.0.1:0")
		}}, slog.New(slog.DiscardHandler))
		c.listener.Address = ":10000"
		reload(t, listeners, c.listener)
		isProxy := listeners.open[":10000"].server.IsProxy
		if got := isProxy != nil && isProxy(c.peer); got != c.want {
			t.Errorf("%s: %t, want %t", name, got, c.want)
		}
		listeners.Drain(t.Context(), 0)
	}
}

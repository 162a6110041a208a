package proxy

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"sluice/conf"
	"sluice/internal/issuer"
	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/proxy/wire/httpserver"
	"sluice/telemetry/outage"
)

// TestTheFateOfAHandshake first has a tenant served over TLS. Then the server or the client changes, and one handshake
// follows.
func TestTheFateOfAHandshake(t *testing.T) {
	failed := func(reason string) outage.Census {
		return cutOff(outage.Cause{Fate: outage.Unconnected, Reason: reason, Listener: ":0"})
	}
	type change = func(server, client *tls.Config)
	asks := func(s, _ *tls.Config) { s.ClientAuth = tls.RequireAndVerifyClientCert }
	mutual := func(s, c *tls.Config) { s.ClientAuth, c.Certificates = tls.RequireAndVerifyClientCert, s.Certificates }
	for name, c := range map[string]struct {
		usual, then change
		leaves      bool
		want        outage.Census
	}{
		"a success":             {want: uncounted},
		"a client that leaves":  {leaves: true, want: uncounted},
		"an unknown CA":         {then: func(_, c *tls.Config) { c.RootCAs = x509.NewCertPool() }, want: failed("client_alert")},
		"another name":          {then: func(_, c *tls.Config) { c.ServerName = "www.example" }, want: uncounted},
		"a new demand":          {then: asks, want: failed("client_certificate")},
		"a certificate omitted": {usual: mutual, then: func(_, c *tls.Config) { c.Certificates = nil }, want: uncounted},
		"a wrong CA of clients": {
			usual: mutual, then: func(s, _ *tls.Config) { s.ClientCAs = x509.NewCertPool() },
			want: failed("client_certificate"),
		},
		"a newer version": {
			then: func(s, c *tls.Config) { s.MinVersion, c.MaxVersion = tls.VersionTLS13, tls.VersionTLS12 },
			want: failed("no_version"),
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSecuredSite(t)
			s.change(c.usual)
			s.serveTenant()
			for ago := 5 * time.Minute; ago > 0; ago -= 10 * time.Second { // as if that was long ago
				s.censusAt(time.Now().Add(-ago))
			}
			s.change(c.then)
			s.shakeHands(c.leaves)
			if got := s.census(); got != c.want {
				t.Errorf("got %+v, want %+v", got, c.want)
			}

			s.deps.Customers.Report(&outage.Query{IsAlerted: true}, time.Now())
			problem := fmt.Sprint(s.listeners.HandshakeTrouble(time.Now()))
			isShown := strings.Contains(problem, "at :0, TLS handshakes of customers fail ("+c.want.Cause.Reason)
			if isShown != (c.want.CutOff > 0) {
				t.Errorf("during the alert, the node's problem is %s", problem)
			}
		})
	}
}

// securedSite is a gateway behind a server with TLS.
type securedSite struct {
	*fixture
	listeners      *Listeners
	socket         net.Listener
	ended          chan struct{}              // gets each handshake that the server has reported
	inForce        atomic.Pointer[tls.Config] // has server
	server, client *tls.Config
}

func newSecuredSite(t *testing.T) *securedSite {
	files, roots := testkit.WriteCertificates(t, t.TempDir(), "api.example"), x509.NewCertPool()
	roots.AppendCertsFromPEM(must.Get(os.ReadFile(files.CA)))
	certificates := []tls.Certificate{must.Get(tls.LoadX509KeyPair(files.Cert, files.Key))}
	s := &securedSite{
		fixture: newFixture(t, http.HandlerFunc(fickleService), fateRoutes),
		socket:  must.Get(net.Listen("tcp", "127.0.0.1:0")), ended: make(chan struct{}, 2),
		server: &tls.Config{Certificates: certificates, ClientCAs: roots, NextProtos: []string{"h2"}},
		client: &tls.Config{ServerName: "api.example", RootCAs: roots},
	}
	s.listeners = NewListeners(s.Gateway, Sockets{}, slog.New(slog.DiscardHandler))
	observe := s.listeners.observeHandshakes(&listener{conf: conf.Listener{Address: ":0"}, handshakes: newHandshakes()})
	current := func(*tls.ClientHelloInfo) (*tls.Config, error) { return s.inForce.Load(), nil }
	server := &httpserver.Server{
		Handler: s.listenerHandler(":0"), TLSConfig: &tls.Config{GetConfigForClient: current},
		HandshakeEnded: func(h *httpserver.Handshake) {
			observe(h)
			s.ended <- struct{}{}
		},
	}
	go server.Serve(s.socket)
	t.Cleanup(func() { server.Close() })
	return s
}

func (s *securedSite) change(how func(server, client *tls.Config)) {
	s.server, s.client = s.server.Clone(), s.client.Clone()
	if how != nil {
		how(s.server, s.client)
	}
	s.inForce.Store(s.server)
}

func (s *securedSite) serveTenant() {
	client := &http.Transport{TLSClientConfig: s.client.Clone(), ForceAttemptHTTP2: true}
	defer client.CloseIdleConnections()
	r := must.Get(http.NewRequestWithContext(s.t.Context(), http.MethodGet, "https://"+s.socket.Addr().String()+"/api/200", nil))
	r.Header.Set("Authorization", s.token(issuer.Claims{Tenant: "acme"}))
	must.Get(client.RoundTrip(r)).Body.Close()
	<-s.ended
	testkit.Await(s.t, "the request has ended", func() bool { return s.backlog.added.Load() > 0 })
}

// shakeHands returns when the server has reported the handshake. A client that leaves closes the connection as soon as
// it has the certificate, without an alert.
func (s *securedSite) shakeHands(leaves bool) {
	socket := must.Get(net.Dial("tcp", s.socket.Addr().String()))
	defer socket.Close()
	if leaves {
		s.client.VerifyConnection = func(tls.ConnectionState) error { return socket.Close() }
	}
	_ = tls.Client(socket, s.client).Handshake() // the server's view is what counts
	<-s.ended
}

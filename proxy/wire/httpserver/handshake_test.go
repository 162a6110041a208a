package httpserver

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
)

// handshakeSite is a server with a certificate for api.example, which tells of its handshakes.
type handshakeSite struct {
	*running
	files testkit.Certificates
	cert  tls.Certificate
	roots *x509.CertPool
	ended chan Handshake
}

func newHandshakeSite(t *testing.T, change func(*Server)) *handshakeSite {
	t.Helper()
	site := &handshakeSite{
		files: testkit.WriteCertificates(t, t.TempDir(), "api.example"), roots: x509.NewCertPool(),
		ended: make(chan Handshake, 16),
	}
	site.cert = must.Get(tls.LoadX509KeyPair(site.files.Cert, site.files.Key))
	site.roots.AppendCertsFromPEM(must.Get(os.ReadFile(site.files.CA)))
	s := &Server{
		Handler: http.HandlerFunc(protocol), HeaderTimeout: time.Minute,
		TLSConfig:      &tls.Config{Certificates: []tls.Certificate{site.cert}, ClientCAs: site.roots},
		HandshakeEnded: func(h *Handshake) { site.ended <- *h },
	}
	if change != nil {
		change(s)
	}
	site.running = start(t, s)
	return site
}

// next waits for the end of a handshake.
func (s *handshakeSite) next(t *testing.T) Handshake {
	t.Helper()
	select {
	case h := <-s.ended:
		return h
	case <-time.After(time.Minute):
		t.Fatal("no handshake has ended")
		return Handshake{}
	}
}

// expect compares the reason and the name of the next handshake.
func (s *handshakeSite) expect(t *testing.T, reason, name string) Handshake {
	t.Helper()
	h := s.next(t)
	if h.Failure.String() != reason || h.ServerName != name {
		t.Errorf("got %q for the name %q (%v), want %q for %q", h.Failure, h.ServerName, h.Err, reason, name)
	}
	return h
}

// leaving is a connection whose client does something else when the server's first flight arrives.
type leaving struct {
	net.Conn
	leave func(*net.TCPConn)
}

func (l leaving) Read([]byte) (int, error) {
	_, _ = l.Conn.Read(make([]byte, 1))
	l.leave(l.Conn.(*net.TCPConn))
	return 0, io.EOF
}

func TestTheReasonOfAFailedHandshake(t *testing.T) {
	other := testkit.WriteCertificates(t, t.TempDir(), "client.example")
	foreign := must.Get(tls.LoadX509KeyPair(other.Cert, other.Key))
	asksCertificate := func(s *Server) { s.TLSConfig.ClientAuth = tls.RequireAndVerifyClientCert }
	for name, c := range map[string]struct {
		server   func(*Server)
		client   func(*tls.Config)
		leave    func(*net.TCPConn)
		only12   bool
		want     string
		rejected bool
	}{
		"a success":     {},
		"a wrong name":  {client: func(c *tls.Config) { c.ServerName = "www.example" }, want: "client_alert", rejected: true},
		"an unknown CA": {client: func(c *tls.Config) { c.RootCAs = x509.NewCertPool() }, want: "client_alert", rejected: true},
		"an expired certificate": {
			client: func(c *tls.Config) { c.Time = func() time.Time { return time.Now().AddDate(1, 0, 0) } },
			want:   "client_alert", rejected: true,
		},
		"no client certificate": {server: asksCertificate, want: "client_certificate", rejected: true},
		"a foreign client certificate": {
			server: asksCertificate, client: func(c *tls.Config) { c.Certificates = []tls.Certificate{foreign} },
			want: "client_certificate", rejected: true,
		},
		"an old version": {
			server: func(s *Server) { s.TLSConfig.MinVersion = tls.VersionTLS13 }, only12: true,
			want: "no_version", rejected: true,
		},
		"a suite for another key": {
			client: func(c *tls.Config) { c.CipherSuites = []uint16{tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256} },
			only12: true, want: "no_cipher", rejected: true,
		},
		"another curve": {
			server: func(s *Server) { s.TLSConfig.CurvePreferences = []tls.CurveID{tls.X25519} },
			client: func(c *tls.Config) { c.CurvePreferences = []tls.CurveID{tls.CurveP384} },
			want:   "no_cipher", rejected: true,
		},
		"a protocol that is named like an error": {
			client: func(c *tls.Config) { c.NextProtos = []string{"remote error: tls: user canceled"} },
			want:   "other", rejected: true,
		},
		"a configuration that cannot be had": {
			server: func(s *Server) {
				s.TLSConfig.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) {
					return nil, errors.New("none")
				}
			},
			want: "other", rejected: true,
		},
		"a client that closes": {leave: func(c *net.TCPConn) { _ = c.CloseWrite() }, want: "client_left"},
		"a client that resets": {leave: func(c *net.TCPConn) { _, _ = c.SetLinger(0), c.Close() }, want: "client_left"},
	} {
		for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
			if c.only12 && version != tls.VersionTLS12 {
				continue
			}
			t.Run(name+" in "+tls.VersionName(version), func(t *testing.T) {
				site := newHandshakeSite(t, c.server)
				config := &tls.Config{ServerName: "api.example", RootCAs: site.roots, MaxVersion: version}
				if c.client != nil {
					c.client(config)
				}
				sock := must.Get(net.Dial("tcp", site.addr))
				defer sock.Close()
				if c.leave != nil {
					sock = leaving{sock, c.leave}
				}
				_ = tls.Client(sock, config).Handshake() // the server's view is what counts
				h := site.expect(t, c.want, config.ServerName)
				if h.Failure.IsRejection() != c.rejected || h.Remote != sock.LocalAddr().String() {
					t.Errorf("rejected: %v, from %s; want %v, from %s",
						h.Failure.IsRejection(), h.Remote, c.rejected, sock.LocalAddr())
				}
			})
		}
	}
}

func TestAClientThatFallsSilentHasRejectedNothing(t *testing.T) {
	err := &net.OpError{Op: "read", Err: os.ErrDeadlineExceeded}
	for hasHello, want := range map[bool]string{true: "timeout", false: "no_hello"} {
		if got := failureOf(err, hasHello); got.String() != want || got.IsRejection() {
			t.Errorf("with a hello: %v: got %s, want %s and no rejection", hasHello, got, want)
		}
	}
}

func TestWhatComesInPlaceOfAHello(t *testing.T) {
	ssl3 := "\x16\x03\x00\x00\x2d\x01\x00\x00\x29\x03\x00" + strings.Repeat("r", 32) + "\x00\x00\x02\x00\x2f\x01\x00"
	for name, c := range map[string]struct{ sent, want string }{
		"a TCP check":        {"", "no_hello"},
		"half a hello":       {"\x16\x03\x01\x01\x00\x01", "no_hello"},
		"a scan for SSH":     {"SSH-2.0-Go\r\n", "no_hello"},
		"a check by SSL 3.0": {ssl3, "no_hello"},
		"HTTP":               {get, "plain_http"},
		"PROXY version 1":    {"PROXY TCP4 198.51.100.7 192.0.2.1 40000 443\r\n", "untrusted_proxy"},
		"PROXY version 2":    {"\r\n\r\n\x00\r\nQUIT\n\x20\x00\x00\x00", "untrusted_proxy"},
	} {
		t.Run(name, func(t *testing.T) {
			site := newHandshakeSite(t, nil)
			sock := must.Get(net.Dial("tcp", site.addr))
			defer sock.Close()
			must.Get(io.WriteString(sock, c.sent))
			_ = sock.(*net.TCPConn).CloseWrite()
			if h := site.expect(t, c.want, ""); h.Failure.IsRejection() == (c.want == "no_hello") {
				t.Errorf("rejected: %v", h.Failure.IsRejection())
			}
		})
	}
}

const (
	pythonClient = `import socket, ssl, sys
port, name, ca, version = sys.argv[1:]
c = ssl.create_default_context(cafile=ca)
c.verify_flags &= ~ssl.VERIFY_X509_STRICT
c.minimum_version = c.maximum_version = ssl.TLSVersion["TLSv" + version.replace(".", "_")]
with c.wrap_socket(socket.create_connection(("127.0.0.1", port)), server_hostname=name) as s:
    s.sendall(b"GET / HTTP/1.0\r\n\r\n")
    s.recv(1)`
	nodeClient = `const [port, servername, ca, version] = process.argv.slice(1), v = "TLSv" + version;
require("https").get({host: "127.0.0.1", port, servername, ca: require("fs").readFileSync(ca),
  minVersion: v, maxVersion: v, agent: false}, r => r.resume())`
)

// TestRealClientsRejectACertificate holds what the manual says of these clients. Some check the certificate only after
// the handshake, or close without an alert, so the server cannot know.
func TestRealClientsRejectACertificate(t *testing.T) {
	t.Parallel()
	commands := map[string]func(port, name, ca, version string) []string{
		"curl": func(port, name, ca, version string) []string {
			return []string{"-q", "-sS", "--noproxy", "*", "--cacert", ca, "--tlsv" + version, "--tls-max", version,
				"--resolve", name + ":" + port + ":127.0.0.1", "https://" + name + ":" + port}
		},
		"python3": func(port, name, ca, version string) []string {
			return []string{"-c", pythonClient, port, name, ca, version}
		},
		"node": func(port, name, ca, version string) []string {
			return []string{"-e", nodeClient, port, name, ca, version}
		},
	}
	for _, c := range []struct {
		program, version         string
		alertsOfName, alertsOfCA bool
	}{
		{"curl", "1.2", false, true}, {"curl", "1.3", false, true},
		{"python3", "1.2", true, true}, {"python3", "1.3", true, true},
		{"node", "1.2", false, false}, {"node", "1.3", false, false},
	} {
		t.Run(fmt.Sprint(c.program, " in TLS ", c.version), func(t *testing.T) {
			long.Needs(t, c.program)
			site := newHandshakeSite(t, nil)
			_, port, _ := net.SplitHostPort(site.addr)
			call := func(name, ca string, connects, alerts bool) {
				t.Helper()
				args := commands[c.program](port, name, ca, c.version)
				out, err := exec.CommandContext(t.Context(), c.program, args...).CombinedOutput()
				if (err == nil) != connects {
					t.Fatalf("%s: %v: %s", name, err, out)
				}
				h := site.next(t)
				if h.Failure.IsRejection() != alerts || (h.Failure == ClientAlert) != alerts || h.ServerName != name {
					t.Errorf("%s: got %q for %q (%v); want an alert: %v", name, h.Failure, h.ServerName, h.Err, alerts)
				}
			}
			call("api.example", site.files.CA, true, false)
			call("www.example", site.files.CA, false, c.alertsOfName)
			call("api.example", testkit.WriteCertificates(t, t.TempDir(), "x").CA, false, c.alertsOfCA)
		})
	}
}

// Package receivers has the one table of what receivers do, with which every user of package callout is tested.
package receivers

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sluice/internal/callout"
	"sluice/internal/must"
	"sluice/internal/testkit"
)

// User is a part of the gateway that calls out.
type User struct {
	// Open returns a function that tries once to deliver one message, always the same. Its error must be what the user
	// gives to its loop. files is nil for a receiver without TLS.
	Open func(t *testing.T, url string, files *callout.TLS) (try func(context.Context) error)
	// Retry is the user's own.
	Retry callout.Retry
	// Success is the body with which the receiver accepts a request.
	Success string
	// NoTLSSettings is for a user that has only the CAs of the process.
	NoTLSSettings bool
	// FollowsRedirects is for a user that only reads.
	FollowsRedirects bool
}

// Test checks the user against each behaviour.
func Test(t *testing.T, u User) {
	for _, b := range behaviours {
		if !b.needsTLSSettings || !u.NoTLSSettings {
			t.Run(b.name, func(t *testing.T) { b.check(t, &u, start(t, &u)) })
		}
	}
}

var behaviours = []struct {
	name             string
	needsTLSSettings bool
	check            func(*testing.T, *User, *receiver)
}{
	{"fails once, and gets the same message again", false, failsOnce},
	{"asks for a pause", false, asksForAPause},
	{"loses its connections silently", false, losesConnections},
	{"redirects", false, redirects},
	{"is no longer trusted after an edit of the CA file", true, losesItsCA},
	{"is gone", false, isGone},
	{"has a private CA", true, hasAPrivateCA},
	{"needs a client certificate", true, needsACertificate},
}

func failsOnce(t *testing.T, u *User, r *receiver) {
	try := u.Open(t, r.url, r.files)
	r.respond(http.StatusServiceUnavailable)
	err := try(t.Context())
	if delay := u.Retry.After(1, err); err == nil || delay <= 0 || delay > u.Retry.Min {
		t.Errorf("after 503: %v, and a delay of %v", err, delay)
	}
	r.respond(http.StatusOK)
	succeeds(t, try)
	if got := r.messages(); len(got) != 2 || got[0] != got[1] {
		t.Errorf("the receiver got %q, want one message twice", got)
	}
}

func asksForAPause(t *testing.T, u *User, r *receiver) {
	try := u.Open(t, r.url, r.files)
	for field, want := range map[string]time.Duration{"45": 45 * time.Second, "999999": u.Retry.MaxRetryAfter} {
		r.respond(http.StatusTooManyRequests, "Retry-After", field)
		if got := u.Retry.After(1, try(t.Context())); got != want || got > time.Hour {
			t.Errorf("Retry-After: %s causes a delay of %v, want %v", field, got, want)
		}
	}
	if got := r.messages(); len(got) != 2 {
		t.Errorf("%d requests for two tries", len(got))
	}
}

func losesConnections(t *testing.T, u *User, r *receiver) {
	try := u.Open(t, r.url, r.files)
	succeeds(t, try)
	r.lost.Store(r.accepted.Load())
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	_ = try(ctx) // it succeeds if the user keeps no connections
	succeeds(t, try)
}

func redirects(t *testing.T, u *User, r *receiver) {
	other := start(t, u)
	r.respond(http.StatusTemporaryRedirect, "Location", other.url)
	err := u.Open(t, r.url, r.files)(t.Context())
	if followed := len(other.messages()) > 0; followed != u.FollowsRedirects || followed != (err == nil) {
		t.Errorf("followed: %t, with the result %v", followed, err)
	}
}

func isGone(t *testing.T, u *User, r *receiver) {
	r.server.Close()
	if err := u.Open(t, r.url+"?key=Vogelsang", r.files)(t.Context()); err == nil || strings.Contains(err.Error(), "Vogelsang") {
		t.Errorf("%v, want an error without the address", err)
	}
}

func hasAPrivateCA(t *testing.T, u *User, r *receiver) {
	if err := u.Open(t, r.url, nil)(t.Context()); err == nil || len(r.messages()) > 0 {
		t.Errorf("without the CA: %v", err)
	}
	succeeds(t, u.Open(t, r.url, r.files))
}

func losesItsCA(t *testing.T, u *User, r *receiver) {
	try := u.Open(t, r.url, r.files)
	succeeds(t, try)
	must.Do(os.Rename(testkit.WriteCertificates(t, t.TempDir(), "other").CA, r.files.CA))
	if err := try(t.Context()); err == nil {
		t.Error("the former CA is still trusted")
	}
}

func needsACertificate(t *testing.T, u *User, r *receiver) {
	r.needsCertificate.Store(true)
	if err := u.Open(t, r.url, r.files)(t.Context()); err == nil {
		t.Error("it succeeds without a certificate")
	}
	succeeds(t, u.Open(t, r.url, &callout.TLS{CA: r.files.CA, Cert: r.files.CA, Key: r.keyFile}))
}

func succeeds(t *testing.T, try func(context.Context) error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	if err := try(ctx); err != nil {
		t.Fatal(err)
	}
}

// receiver speaks HTTP/2 with TLS, if the user can be told to trust it.
type receiver struct {
	net.Listener
	server  *httptest.Server
	url     string
	files   *callout.TLS
	keyFile string

	accepted, lost   atomic.Int64 // numbers of connections
	needsCertificate atomic.Bool

	mu     sync.Mutex // guards the fields below
	status int
	field  []string // a name and a value
	got    []string // the id and the body of each request
}

func start(t *testing.T, u *User) *receiver {
	r := &receiver{status: http.StatusOK}
	r.server = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, in *http.Request) {
		body, _ := io.ReadAll(in.Body)
		r.mu.Lock()
		defer r.mu.Unlock()
		r.got = append(r.got, in.Header.Get("Webhook-Id")+" "+string(body))
		if r.field != nil {
			w.Header().Set(r.field[0], r.field[1])
		}
		w.WriteHeader(r.status)
		_, _ = io.WriteString(w, u.Success)
	}))
	r.server.Config.ErrorLog = log.New(io.Discard, "", 0)
	r.Listener, r.server.Listener = r.server.Listener, r
	t.Cleanup(func() {
		r.server.CloseClientConnections()
		r.server.Close()
	})
	if u.NoTLSSettings {
		r.server.Start()
	} else {
		r.startTLS(t)
	}
	r.url = r.server.URL + "/in"
	return r
}

func (r *receiver) startTLS(t *testing.T) {
	r.server.EnableHTTP2 = true
	r.server.TLS = &tls.Config{ClientAuth: tls.RequestClientCert, VerifyConnection: func(s tls.ConnectionState) error {
		if r.needsCertificate.Load() && len(s.PeerCertificates) == 0 {
			return os.ErrPermission
		}
		return nil
	}}
	r.server.StartTLS()
	write := func(kind string, der []byte) string {
		file := filepath.Join(t.TempDir(), "file.pem")
		must.Do(os.WriteFile(file, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}), 0o600))
		return file
	}
	own := r.server.TLS.Certificates[0]
	r.files = &callout.TLS{CA: write("CERTIFICATE", own.Certificate[0])}
	r.keyFile = write("PRIVATE KEY", must.Get(x509.MarshalPKCS8PrivateKey(own.PrivateKey)))
}

func (r *receiver) respond(status int, field ...string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.status, r.field = status, field
}

func (r *receiver) messages() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.got
}

// Accept implements [net.Listener].
func (r *receiver) Accept() (net.Conn, error) {
	conn, err := r.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &losable{Conn: conn, number: r.accepted.Add(1), lost: &r.lost}, nil
}

// losable is a connection on which nothing arrives any more once it is lost.
type losable struct {
	net.Conn
	number int64
	lost   *atomic.Int64
}

func (c *losable) Read(p []byte) (int, error) {
	for {
		n, err := c.Conn.Read(p)
		if err != nil || c.number > c.lost.Load() {
			return n, err
		}
	}
}

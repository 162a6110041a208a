package production

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"net/http"

	"github.com/coder/websocket"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
)

// Client returns a client with the address from, which connects to the address to and verifies the API's certificate.
// change may be nil.
func (e *Example) Client(from, to string, change func(*http.Transport)) *testkit.Client {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(e.Read(e.Dir, "api"+e.Suffix+".pem")))
	client := testkit.NewClient(e.t, "https://"+Host)
	transport := client.HTTP.Transport.(*http.Transport)
	transport.TLSClientConfig = &tls.Config{RootCAs: roots, ServerName: Host}
	dialer := &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}}
	transport.DialContext = func(ctx context.Context, network, _ string) (net.Conn, error) {
		return dialer.DialContext(ctx, network, to)
	}
	if change != nil {
		change(transport)
	}
	return client
}

// WithoutKeepAlive makes a client connect for each request.
func WithoutKeepAlive(t *http.Transport) { t.DisableKeepAlives = true }

// WithHTTP2 makes a client offer HTTP/2.
func WithHTTP2(t *http.Transport) { t.ForceAttemptHTTP2 = true }

// Public returns a client of HAProxy. Each of its connections stays with one node. change may be nil.
func (e *Example) Public(from string, change func(*http.Transport)) *testkit.Client {
	return e.Client(from, e.Values["PUBLIC_ADDRESS"], change)
}

// Balanced returns a client whose requests HAProxy sends to the nodes in turn.
func (e *Example) Balanced(from string) *testkit.Client { return e.Public(from, WithoutKeepAlive) }

// Direct returns a client for each node, which does not go through HAProxy.
func (e *Example) Direct(from string) (clients []*testkit.Client) {
	for _, n := range e.Nodes {
		clients = append(clients, e.Client(from, n.Address, nil))
	}
	return clients
}

// Token returns a token of the issuer.
func (e *Example) Token(claims issuer.Claims) string {
	e.t.Helper()
	text, err := e.Issuer.Token(claims)
	if err != nil {
		e.t.Fatal(err)
	}
	return text
}

// As returns the credential of a tenant's user.
func (e *Example) As(tenant string) testkit.Option {
	return testkit.Bearer(e.Token(issuer.Claims{Tenant: tenant, Subject: "auth0|" + tenant}))
}

// OpenSocket opens a WebSocket to the service's echo, as a page of the application does. A rejection returns both the
// response and an error.
func OpenSocket(ctx context.Context, c *testkit.Client, who testkit.Option) (*websocket.Conn, *http.Response, error) {
	request := &http.Request{Header: http.Header{"Origin": {AppOrigin}}}
	who(request)
	options := &websocket.DialOptions{HTTPClient: c.HTTP, HTTPHeader: request.Header}
	return websocket.Dial(ctx, "wss://"+Host+"/ws", options)
}

// Streamed sets a body that is read while it is sent. A length of -1 is not declared.
func Streamed(body io.Reader, length int64) testkit.Option {
	return func(r *http.Request) {
		r.Header.Set("Content-Type", "application/octet-stream")
		r.Body = io.NopCloser(body)
		r.ContentLength = length
	}
}

package callout

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync"
	"time"
)

// Options of a client. With the zero value it keeps no connection, follows no redirect, and uses the proxy that
// HTTPS_PROXY, HTTP_PROXY and NO_PROXY name.
type Options struct {
	TLS TLS
	// TLSConfig replaces TLS, for users that have one already.
	TLSConfig *tls.Config
	// Conns is how many idle connections are kept.
	Conns int
	// HTTP2 uses no other version, also without TLS, as gRPC needs.
	HTTP2 bool
	// Redirects is how many are followed. Without any, credentials and content go only to the configured address.
	Redirects int
	// Direct uses no proxy.
	Direct bool
	// Dial replaces the usual way to connect.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// MaxHeaderBytes limits the header of a response. Default: 1 MiB
	MaxHeaderBytes int64
}

const (
	connectTimeout = 10 * time.Second
	// idleTimeout is shorter than the time after which cloud firewalls and NATs forget a silent connection.
	idleTimeout = time.Minute
	// pingAfter is when a silent HTTP/2 connection is tested. An idle one gets two pings, which is as many as servers of
	// gRPC tolerate.
	pingAfter   = 25 * time.Second
	pingTimeout = 10 * time.Second
)

// NewClient returns a client. It has no timeout for a whole request: that comes with the context.
func NewClient(o Options) *http.Client {
	return &http.Client{Transport: &transport{o: o}, CheckRedirect: o.checkRedirect}
}

func (o Options) checkRedirect(next *http.Request, via []*http.Request) error {
	switch {
	case o.Redirects == 0:
		return http.ErrUseLastResponse
	case len(via) > o.Redirects:
		return fmt.Errorf("more than %d redirects", o.Redirects)
	case via[len(via)-1].URL.Scheme == "https" && next.URL.Scheme != "https": // others could change the response
		return errors.New("a redirect away from https")
	}
	return nil
}

// transport gives up its connections when a request fails. net/http would go on with an HTTP/2 connection on which
// requests time out, as they do after a NAT has forgotten it.
type transport struct {
	o Options

	mu      sync.Mutex
	current *http.Transport // nil: the next request makes one. Guarded by mu
	files   fileStates      // from which current was made. Guarded by mu
}

// RoundTrip implements [http.RoundTripper].
func (t *transport) RoundTrip(r *http.Request) (*http.Response, error) {
	conns, err := t.connections()
	if err != nil {
		if r.Body != nil {
			r.Body.Close()
		}
		return nil, err
	}
	response, err := conns.RoundTrip(r)
	if err != nil && !errors.Is(err, context.Canceled) {
		t.giveUp(conns)
	}
	return response, err
}

// connections returns the current connections, or new ones if the TLS files have changed.
func (t *transport) connections() (*http.Transport, error) {
	files := t.o.TLS.states()
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.current != nil && files == t.files {
		return t.current, nil
	}
	conns, err := t.o.newTransport()
	if t.current != nil {
		if err != nil { // the files may be half written
			return t.current, nil
		}
		t.current.CloseIdleConnections()
	}
	t.current, t.files = conns, files
	return conns, err
}

// giveUp lets the requests in flight on conns finish. Their connections end when they have been idle for long enough.
func (t *transport) giveUp(conns *http.Transport) {
	t.mu.Lock()
	if t.current == conns {
		t.current = nil
	}
	t.mu.Unlock()
	conns.CloseIdleConnections()
}

// CloseIdleConnections is called by [http.Client.CloseIdleConnections].
func (t *transport) CloseIdleConnections() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.current != nil {
		t.current.CloseIdleConnections()
	}
}

func (o Options) newTransport() (*http.Transport, error) {
	t := &http.Transport{
		DialContext:            o.Dial,
		TLSClientConfig:        o.TLSConfig.Clone(), // net/http adds its protocols to it
		TLSHandshakeTimeout:    connectTimeout,
		ForceAttemptHTTP2:      true,
		HTTP2:                  &http.HTTP2Config{SendPingTimeout: pingAfter, PingTimeout: pingTimeout},
		DisableKeepAlives:      o.Conns == 0,
		MaxIdleConnsPerHost:    o.Conns,
		IdleConnTimeout:        idleTimeout,
		MaxResponseHeaderBytes: 1 << 20,
	}
	if o.MaxHeaderBytes > 0 {
		t.MaxResponseHeaderBytes = o.MaxHeaderBytes
	}
	if o.Dial == nil {
		t.DialContext = (&net.Dialer{Timeout: connectTimeout}).DialContext
	}
	if !o.Direct {
		t.Proxy = http.ProxyFromEnvironment
	}
	if o.HTTP2 {
		t.Protocols = new(http.Protocols)
		t.Protocols.SetHTTP2(true)
		t.Protocols.SetUnencryptedHTTP2(true)
	}
	if o.TLSConfig == nil {
		config, err := o.TLS.Config()
		if err != nil {
			return nil, err
		}
		t.TLSClientConfig = config
	}
	return t, nil
}

package testkit

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"
)

// requestTimeout limits one request of a Client. It is longer than sluice's own time-outs, so that a test sees the
// gateway's response.
const requestTimeout = 60 * time.Second

// Client sends requests and fails the test if there is no response. It follows no redirects, keeps no cookies and
// decodes no content encoding. It has its own connections, which are closed at the end of the test.
type Client struct {
	HTTP *http.Client
	t    testing.TB
	base string
}

// NewClient returns a client of the service at base, a URL without a path.
func NewClient(t testing.TB, base string) *Client {
	transport := &http.Transport{DisableCompression: true, MaxIdleConnsPerHost: 64}
	t.Cleanup(transport.CloseIdleConnections)
	return &Client{
		HTTP: &http.Client{
			Transport:     transport,
			Timeout:       requestTimeout,
			CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		},
		t:    t,
		base: strings.TrimSuffix(base, "/"),
	}
}

// In returns the client for a subtest. A failed request then fails the subtest.
func (c *Client) In(t testing.TB) *Client {
	in := *c
	in.t = t
	return &in
}

// Response is a response with its whole body.
type Response struct {
	Status  int
	Proto   string
	Header  http.Header
	Trailer http.Header
	Body    []byte
	t       testing.TB
}

// Option changes a request.
type Option func(*http.Request)

// Header sets a header field. Host sets the host of the request.
func Header(name, value string) Option {
	return func(r *http.Request) {
		if http.CanonicalHeaderKey(name) == "Host" {
			r.Host = value
			return
		}
		r.Header.Set(name, value)
	}
}

// Bearer sets the access token.
func Bearer(token string) Option { return Header("Authorization", "Bearer "+token) }

// JSON sets v as the body, encoded as JSON.
func JSON(v any) Option {
	return func(r *http.Request) {
		text, err := json.Marshal(v)
		if err != nil {
			panic("BUG: testkit.JSON: the value cannot be encoded: " + err.Error())
		}
		Body("application/json", text)(r)
	}
}

// Body sets text as the body.
func Body(contentType string, text []byte) Option {
	return func(r *http.Request) {
		r.Header.Set("Content-Type", contentType)
		r.ContentLength = int64(len(text))
		r.Body = io.NopCloser(bytes.NewReader(text))
		r.GetBody = func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(text)), nil }
	}
}

// Get is [Client.Do] with GET.
func (c *Client) Get(path string, options ...Option) *Response {
	c.t.Helper()
	return c.Do(http.MethodGet, path, options...)
}

// Post is [Client.Do] with POST.
func (c *Client) Post(path string, options ...Option) *Response {
	c.t.Helper()
	return c.Do(http.MethodPost, path, options...)
}

// Do sends a request and reads the response.
func (c *Client) Do(method, path string, options ...Option) *Response {
	c.t.Helper()
	resp, err := c.Try(method, path, options...)
	if err != nil {
		c.t.Fatalf("%s %s: %v", method, path, err)
	}
	return resp
}

// Try is [Client.Do] for requests that may fail. If the body ends early, Try returns the response with the error.
func (c *Client) Try(method, path string, options ...Option) (*Response, error) {
	resp, err := c.open(context.Background(), method, path, options)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	return &Response{
		Status: resp.StatusCode, Proto: resp.Proto, Header: resp.Header, Trailer: resp.Trailer, Body: body, t: c.t,
	}, err
}

// Stream sends a request and returns the response before its body is read. The body may take any time, and is closed
// at the end of the test at the latest.
func (c *Client) Stream(ctx context.Context, method, path string, options ...Option) *http.Response {
	c.t.Helper()
	stream := *c.HTTP
	stream.Timeout = 0 // it would also limit how long the body is read
	resp, err := (&Client{t: c.t, base: c.base, HTTP: &stream}).open(ctx, method, path, options)
	if err != nil {
		c.t.Fatalf("%s %s: %v", method, path, err)
	}
	c.t.Cleanup(func() { resp.Body.Close() })
	return resp
}

func (c *Client) open(ctx context.Context, method, path string, options []Option) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, method, c.base+path, nil)
	if err != nil {
		return nil, err
	}
	for _, option := range options {
		option(req)
	}
	return c.HTTP.Do(req)
}

// JSON decodes the body into v.
func (r *Response) JSON(v any) {
	r.t.Helper()
	if err := json.Unmarshal(r.Body, v); err != nil {
		r.t.Fatalf("response %d %q: %v", r.Status, r.Body, err)
	}
}

// Want fails the test if the response has another status.
func (r *Response) Want(status int) *Response {
	r.t.Helper()
	if r.Status != status {
		r.t.Fatalf("status %d, want %d; header %v; body %.2048s", r.Status, status, r.Header, r.Body)
	}
	return r
}

// Raw sends bytes to an address unchanged. It returns what it receives until the other side closes the connection, or
// sends nothing for the time silence.
func Raw(t testing.TB, addr, request string, silence time.Duration) string {
	t.Helper()
	conn, err := net.DialTimeout("tcp", addr, 5*time.Second)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if err := conn.SetWriteDeadline(time.Now().Add(5 * time.Second)); err != nil {
		t.Fatal(err)
	}
	if _, err := io.WriteString(conn, request); err != nil {
		t.Fatalf("send to %s: %v", addr, err)
	}
	var response bytes.Buffer
	buf := make([]byte, 32<<10)
	for {
		if err := conn.SetReadDeadline(time.Now().Add(silence)); err != nil {
			t.Fatal(err)
		}
		n, err := conn.Read(buf)
		response.Write(buf[:n])
		if err != nil { // closed, reset or silent: the response is complete
			return response.String()
		}
	}
}

// Package apiserver is a client of Kubernetes' API server: it follows objects, writes them, and holds a Lease. It
// speaks JSON over net/http and authenticates with a token, which is all that a pod needs.
//
// # Sources
//
// Kubernetes' documentation: "Kubernetes API Concepts" (lists in chunks, watches, bookmarks, 410 Gone, patches),
// "Server-Side Apply" and "Leases". The types Status and StatusDetails of k8s.io/apimachinery.
package apiserver

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"sluice/conf"
	"sluice/internal/backoff"
	"sluice/internal/pemtext"
)

// serviceAccount is the folder in which a pod finds its credentials.
const serviceAccount = "/var/run/secrets/kubernetes.io/serviceaccount/"

// requestTimeout bounds every request but a watch.
const requestTimeout = 30 * time.Second

// Client is safe for concurrent use.
type Client struct {
	Namespace string // of sluice's pods

	url       string
	tokenFile string
	http      *http.Client
}

// New returns a client for the settings, and for those of the pod where they are silent. It does not connect.
func New(c *conf.Kubernetes) (*Client, error) {
	client := &Client{
		Namespace: c.Namespace, url: strings.TrimSuffix(c.URL, "/"),
		tokenFile: cmp.Or(c.TokenFile, serviceAccount+"token"),
	}
	if client.url == "" {
		host := os.Getenv("KUBERNETES_SERVICE_HOST")
		if host == "" {
			return nil, errors.New("this is no pod of a cluster: set kubernetes.url, token_file, ca and namespace")
		}
		client.url = "https://" + net.JoinHostPort(host, cmp.Or(os.Getenv("KUBERNETES_SERVICE_PORT"), "443"))
	}
	if client.Namespace == "" {
		text, err := os.ReadFile(serviceAccount + "namespace")
		if err != nil {
			return nil, fmt.Errorf("mount the service account's token, or set kubernetes.namespace: %w", err)
		}
		client.Namespace = strings.TrimSpace(string(text))
	}
	file := cmp.Or(c.CA, serviceAccount+"ca.crt")
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("kubernetes.ca: %w", err)
	}
	roots, err := pemtext.Pool(file, text)
	if err != nil {
		return nil, fmt.Errorf("kubernetes.ca: %w", err)
	}
	client.http = &http.Client{Transport: &http.Transport{
		TLSClientConfig:     &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12},
		DialContext:         (&net.Dialer{Timeout: 5 * time.Second}).DialContext,
		TLSHandshakeTimeout: 10 * time.Second,
		ForceAttemptHTTP2:   true,
		// A watch is silent for minutes, so only pings show that its server has vanished.
		HTTP2: &http.HTTP2Config{SendPingTimeout: 10 * time.Second, PingTimeout: 10 * time.Second},
	}}
	return client, nil
}

// Close closes the connections that are idle.
func (c *Client) Close() { c.http.CloseIdleConnections() }

// statusError is a refusal by the API server.
type statusError struct {
	Code    int    `json:"code"`
	Message string `json:"message"`
	Details struct {
		Causes            []struct{ Reason string } `json:"causes"`
		RetryAfterSeconds int64                     `json:"retryAfterSeconds"`
	} `json:"details"`

	retryAfter time.Duration // of the header
}

func (e *statusError) Error() string {
	return fmt.Sprintf("the API server returns %d: %s", e.Code, cmp.Or(e.Message, http.StatusText(e.Code)))
}

// Status returns the HTTP status of a refusal by the API server, and 0 for any other error.
func Status(err error) int {
	if e, ok := errors.AsType[*statusError](err); ok {
		return e.Code
	}
	return 0
}

// maxRetryAfter bounds a pause, so that a wrong header does not cut the node off from its cluster.
const maxRetryAfter = 5 * time.Minute

// RetryAfter returns how long the API server has asked not to repeat a request, or 0. Responses say that in a header,
// and the error that ends a watch in its details.
func RetryAfter(err error) time.Duration {
	e, ok := errors.AsType[*statusError](err)
	if !ok {
		return 0
	}
	seconds := min(e.Details.RetryAfterSeconds, int64(maxRetryAfter/time.Second))
	return min(max(e.retryAfter, time.Duration(seconds)*time.Second), maxRetryAfter)
}

// isVersionTooNew reports whether the API server has not yet seen the version from which a watch should begin. It says
// so with 504, which is also the status of its timeouts and of those of a load balancer before it.
func isVersionTooNew(err error) bool {
	e, ok := errors.AsType[*statusError](err)
	if !ok || e.Code != http.StatusGatewayTimeout {
		return false
	}
	isCause := slices.Contains(e.Details.Causes, struct{ Reason string }{"ResourceVersionTooLarge"})
	return isCause || strings.Contains(e.Message, "Too large resource version")
}

// Request is a request to the API server.
type Request struct {
	Method, Path string // the path with its query
	ContentType  string // of the body; "": JSON
	Accept       string // "": JSON
	Body         any    // nil: none
}

// open sends a request, and returns the body of a successful response.
func (c *Client) open(ctx context.Context, r Request) (io.ReadCloser, error) {
	token, err := os.ReadFile(c.tokenFile) // the kubelet replaces it before it expires
	if err != nil {
		return nil, err
	}
	var body []byte
	if r.Body != nil {
		body, err = json.Marshal(r.Body)
		if err != nil {
			return nil, err
		}
	}
	req, err := http.NewRequestWithContext(ctx, r.Method, c.url+r.Path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header = http.Header{
		"Authorization": {"Bearer " + strings.TrimSpace(string(token))}, "User-Agent": {"sluice"},
		"Accept":       {cmp.Or(r.Accept, "application/json")},
		"Content-Type": {cmp.Or(r.ContentType, "application/json")},
	}
	res, err := c.http.Do(req)
	if err != nil {
		return nil, err
	}
	if res.StatusCode/100 == 2 {
		return res.Body, nil
	}
	defer res.Body.Close()
	refusal := new(statusError)
	_ = json.NewDecoder(io.LimitReader(res.Body, 64<<10)).Decode(refusal) // without a message, the status says enough
	refusal.Code = res.StatusCode
	refusal.retryAfter = backoff.RetryAfter(res.Header, time.Now())
	return nil, refusal
}

// Do sends a request, and decodes the response into result unless that is nil.
func (c *Client) Do(ctx context.Context, r Request, result any) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	body, err := c.open(ctx, r)
	if err != nil {
		return err
	}
	defer body.Close()
	if result == nil {
		_, err = io.Copy(io.Discard, body)
		return err
	}
	return newValueReader(body).next(result)
}

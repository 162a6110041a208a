package api

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"net/netip"
	"net/url"
	"strconv"
	"strings"

	"sluice/telemetry"
	"sluice/tenant/login/session"
	"sluice/tenant/store"
)

// Handler responds to one call or returns an error. An *Error is sent to the caller as it is.
type Handler func(*Call) error

// Env has the dependencies that all calls of one API share. Handlers use them only through the methods of [Call].
type Env struct {
	Document func() *Document
	Store    *store.Store
	Audit    Audit
	Log      *slog.Logger

	// ResolveBody replaces tenant names by tenant ids in a body that has passed validation. It is nil for self-service.
	ResolveBody func(c *Call, body []byte) ([]byte, error)
	// Filter returns the part of a JSON response that the caller may see. It is nil for the admin API.
	Filter func(value any) any

	// Only an API with streams needs these: see [Call.Stream] and [Call.StillAuthorized].
	Streaming       context.Context
	StillAuthorized func(c *Call, message string) bool

	replays replays
}

// NewCall returns the call for a request that has matched the route with this pattern.
func (e *Env) NewCall(w http.ResponseWriter, r *http.Request, pattern string) *Call {
	return &Call{env: e, W: w, R: r, Pattern: pattern, status: http.StatusOK}
}

// Call is one request to the API. It belongs to the goroutine that serves it.
type Call struct {
	W         http.ResponseWriter
	R         *http.Request
	Pattern   string // of the route
	RequestID string
	From      netip.Addr // the client's address; behind trusted proxies, from X-Forwarded-For
	By        Operator
	Session   *session.Session // nil unless a cookie has authenticated the operator
	Customer  *Customer        // nil unless the call came through the self-service API
	DryRun    bool             // respond with what would be written, but write nothing

	Entry   store.Entry // for the audit log
	Audited bool        // the store has already recorded Entry, in the transaction of the change

	// Steps run in the transaction of [Call.Put], before it writes its object.
	Steps []Step

	NewTenant  string // a tenant id in the request that belongs to no known tenant, or ""
	TenantName string // the name by which the call has selected a tenant, or "" if it gave the id
	Cache      any    // belongs to the handler, for data that it reads only once

	env       *Env
	status    int
	responded bool   // the handler has sent a whole response
	sent      []byte // its body
	shared    bool   // CheckShared has succeeded
}

// IsTrue reports whether a valid boolean parameter is true.
func IsTrue(text string) bool {
	yes, _ := strconv.ParseBool(text) // false for any other text
	return yes
}

// NoHealthChecks reports whether the parameter health_checks is false. Its default is true.
func NoHealthChecks(v url.Values) bool { return !IsTrue(cmp.Or(v.Get("health_checks"), "true")) }

// Mutates reports whether a request with this method may change something.
func Mutates(method string) bool { return method != http.MethodGet && method != http.MethodHead }

// KeySearch is the pattern of a call that only reads. It is a POST to keep a secret out of the URL.
const KeySearch = "POST /api/v1/keys:search"

// Mutates reports whether the call may change something.
func (c *Call) Mutates() bool { return Mutates(c.R.Method) && c.Pattern != KeySearch }

// Operation returns the call's operation in the OpenAPI document.
func (c *Call) Operation() operation { return c.env.Document().byPattern[c.Pattern] }

// Path returns the value of a wildcard in the route's pattern.
func (c *Call) Path(name string) string { return c.R.PathValue(name) }

// Query returns the value of a query parameter, or "" when it is absent.
func (c *Call) Query(name string) string { return c.R.URL.Query().Get(name) }

// Prefers reports whether the header Prefer (RFC 7240) has a value.
func (c *Call) Prefers(value string) bool {
	for listed := range strings.SplitSeq(strings.Join(c.R.Header["Prefer"], ","), ",") {
		if strings.EqualFold(strings.TrimSpace(listed), value) {
			return true
		}
	}
	return false
}

// OK responds with 200 and value as JSON.
func (c *Call) OK(value any) error { return c.Respond(http.StatusOK, value) }

// Result responds with 200 and value, unless there is an error.
func (c *Call) Result(value any, err error) error {
	if err != nil {
		return err
	}
	return c.OK(value)
}

// Respond sends value as JSON.
func (c *Call) Respond(status int, value any) error {
	if c.env.Filter != nil {
		value = c.env.Filter(value)
	}
	body, err := json.MarshalIndent(value, "", "  ")
	if err != nil {
		return err
	}
	return c.Send(status, "application/json", append(body, '\n'))
}

// NoContent responds with 204.
func (c *Call) NoContent() error {
	c.status, c.responded = http.StatusNoContent, true
	c.W.WriteHeader(http.StatusNoContent)
	return nil
}

// Text responds with 200 and a document that is not JSON.
func (c *Call) Text(contentType string, body []byte) error {
	return c.Send(http.StatusOK, contentType, body)
}

// Send responds with a status and a body.
func (c *Call) Send(status int, contentType string, body []byte) error {
	c.status = status
	c.responded = true
	c.sent = body
	c.noteNewTenant(status)
	c.W.Header().Set("Content-Type", contentType)
	c.W.WriteHeader(status)
	if c.R.Method == http.MethodHead {
		return nil
	}
	if _, err := c.W.Write(body); err != nil {
		c.env.Log.Debug("response not sent", telemetry.KeyError, err)
	}
	return nil
}

// Stream begins an open-ended response. The returned context ends when the client disconnects or the listener stops.
func (c *Call) Stream(contentType string) (context.Context, context.CancelFunc) {
	c.W.Header().Set("Content-Type", contentType)
	c.W.WriteHeader(http.StatusOK)
	ctx, cancel := context.WithCancel(c.R.Context())
	stop := context.AfterFunc(c.env.Streaming, cancel)
	return ctx, func() { stop(); cancel() }
}

// StreamsContext returns the context that ends when the listener stops, for work that several streams share.
func (c *Call) StreamsContext() context.Context { return c.env.Streaming }

// StillAuthorized checks the credential and the role of a stream's operator again. If that fails, it logs message.
func (c *Call) StillAuthorized(message string) bool { return c.env.StillAuthorized(c, message) }

// Decode reads the body into v, which is a pointer. The body must match its schema in the document; every
// violation is a fault with its pointer.
func (c *Call) Decode(v any) error {
	body, err := c.body()
	if err != nil {
		return err
	}
	return c.decodeAs(c.Pattern, body, v)
}

// WithBody returns a handler that decodes the request body with [Call.Decode] and passes the result to h.
func WithBody[T any](h func(*Call, T) error) Handler {
	return func(c *Call) error {
		var body T
		if err := c.Decode(&body); err != nil {
			return err
		}
		return h(c, body)
	}
}

// decodeAs validates body against the schema of the operation with this pattern, and decodes it into v. It copies the
// member "reason" of a POST into the audit entry.
func (c *Call) decodeAs(pattern string, body []byte, v any) error {
	body, err := checkedBody(body)
	if err != nil {
		return malformedError(err)
	}
	body = c.env.Document().canonical(pattern, body)
	faults, err := c.env.Document().bodyFaults(pattern, body)
	if err != nil {
		return malformedError(err)
	}
	if len(faults) > 0 {
		return Invalid(faults...)
	}
	if pattern == c.Pattern && c.env.ResolveBody != nil { // a patched object already has tenant ids instead of names
		body, err = c.env.ResolveBody(c, body)
		if err != nil {
			return err
		}
	}
	dec := json.NewDecoder(bytes.NewReader(body))
	dec.DisallowUnknownFields()
	if err := dec.Decode(v); err != nil {
		return malformedError(err)
	}
	var given struct{ Reason string }
	if c.R.Method == http.MethodPost && json.Unmarshal(body, &given) == nil { // a PUT stores "reason" in its object
		c.Entry.Reason = cmp.Or(given.Reason, c.Entry.Reason)
	}
	return nil
}

func malformedError(err error) *Error {
	return malformed("The body is not the JSON that this call takes: " + err.Error() + ".")
}

// body reads the whole body.
func (c *Call) body() ([]byte, error) {
	body, err := io.ReadAll(http.MaxBytesReader(c.W, c.R.Body, MaxBody))
	if err != nil {
		return nil, tooLarge("The body is larger than 4 MiB, or did not arrive completely.")
	}
	return body, nil
}

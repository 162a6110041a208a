package admin

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"sluice/telemetry"
	"sluice/tenant/store"
)

// handler responds to one call or returns an error. An *APIError is sent to the caller as it is.
type handler func(*call) error

// call is one request to the API. It belongs to the goroutine that serves it.
type call struct {
	s       *Server
	w       http.ResponseWriter
	r       *http.Request
	pattern string     // of the route
	id      string     // of the request
	from    netip.Addr // of the caller, behind trusted proxies
	by      Operator
	session *operatorSession // nil: authenticated by a token
	entry   store.Entry      // for the audit log
	audited bool             // entry is already recorded
	dry     bool             // respond with what would be written, but write nothing
	status  int
	tiers   map[string]Tier // read once for all tenants of the call; nil: not yet

	customer *Customer // nil: the caller is an operator
	// steps run before [call.put] in its transaction. They check or change other objects, and may run again.
	steps []func(*store.Tx) error

	newTenant  string  // the id in the call that no known tenant has; "": none
	tenantName string  // by which the call has selected a tenant; "": by its id
	oldFaults  []Fault // that the tenant had before the call, such as a limit on a route that was removed
}

// serve passes a request through login, check of the role, handler and audit log, in this order.
func (s *Server) serve(pattern string, needed Role, h handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		now := time.Now()
		c := &call{s: s, w: w, r: r, pattern: pattern, from: s.addressOf(r), status: http.StatusOK}
		c.id = r.Header.Get("X-Request-Id")
		if !telemetry.ValidRequestID(c.id) {
			c.id = telemetry.NewRequestID(now)
		}
		w.Header().Set("X-Request-Id", c.id)
		if mutates(r.Method) {
			c.entry.Reason = c.query("reason")
		}
		err := s.admit(c, needed)
		if err == nil {
			err = h(c)
		}
		if err != nil {
			c.status = c.writeError(err)
		}
		if c.by.Role != RoleNone && mutates(r.Method) && !c.dry {
			c.audit(now)
		} else if mutates(r.Method) {
			c.auditRefusal(now, err)
		}
	})
}

func (s *Server) admit(c *call, needed Role) error {
	if needed == RoleNone {
		return nil
	}
	if err := s.login(c); err != nil {
		return err
	}
	if c.by.Role < needed {
		return forbidden(c.by, needed)
	}
	if !strings.HasPrefix(c.r.URL.Path, "/api/") { // profiles: their tools know the parameters
		return nil
	}
	given := c.r.URL.Query()
	c.dry = mutates(c.r.Method) && isTrue(given.Get("dry_run"))
	if err := openAPI().checkQuery(c.pattern, given).err(); err != nil {
		return err
	}
	return c.resolveAddress()
}

// isTrue reports whether a valid boolean parameter is true.
func isTrue(text string) bool {
	yes, _ := strconv.ParseBool(text) // false for any other text
	return yes
}

func mutates(method string) bool { return method != http.MethodGet && method != http.MethodHead }

// document returns the OpenAPI document that has the call's operation.
func (c *call) document() *document {
	if c.customer != nil {
		return selfServiceAPI()
	}
	return openAPI()
}

// path returns the value of a wildcard in the route's pattern.
func (c *call) path(name string) string { return c.r.PathValue(name) }

// query returns the value of a query parameter, or "" when it is absent.
func (c *call) query(name string) string { return c.r.URL.Query().Get(name) }

// ok responds with 200 and value as JSON.
func (c *call) ok(value any) error { return c.respond(http.StatusOK, value) }

// result responds with 200 and value, unless there is an error.
func (c *call) result(value any, err error) error {
	if err != nil {
		return err
	}
	return c.ok(value)
}

// respond sends value as JSON.
func (c *call) respond(status int, value any) error {
	if c.customer != nil {
		value = shownToCustomers(value)
	}
	body, err := json.MarshalIndent(value, "", "  ")
	if err != nil {
		return err
	}
	return c.send(status, "application/json", append(body, '\n'))
}

// noContent responds with 204.
func (c *call) noContent() error {
	c.status = http.StatusNoContent
	c.w.WriteHeader(http.StatusNoContent)
	return nil
}

// text responds with 200 and a document that is not JSON.
func (c *call) text(contentType string, body []byte) error {
	return c.send(http.StatusOK, contentType, body)
}

func (c *call) send(status int, contentType string, body []byte) error {
	c.status = status
	c.noteNewTenant(status)
	c.w.Header().Set("Content-Type", contentType)
	c.w.WriteHeader(status)
	if c.r.Method == http.MethodHead {
		return nil
	}
	if _, err := c.w.Write(body); err != nil {
		c.s.deps.Log.Debug("response not sent", telemetry.KeyError, err)
	}
	return nil
}

// stream begins a response without an end of its own. Its context ends when the caller has gone, or with
// [Server.EndStreams].
func (c *call) stream(contentType string) (context.Context, context.CancelFunc) {
	c.w.Header().Set("Content-Type", contentType)
	c.w.WriteHeader(http.StatusOK)
	ctx, cancel := context.WithCancel(c.r.Context())
	stop := context.AfterFunc(c.s.streaming, cancel)
	return ctx, func() { stop(); cancel() }
}

// decode reads the body into v, which is a pointer. The body must match its schema in the document; every
// violation is a fault with its pointer.
func (c *call) decode(v any) error {
	body, err := c.body()
	if err != nil {
		return err
	}
	return c.decodeAs(c.pattern, body, v)
}

// withBody returns a handler that calls [call.decode] for h.
func withBody[T any](h func(*call, T) error) handler {
	return func(c *call) error {
		var body T
		if err := c.decode(&body); err != nil {
			return err
		}
		return h(c, body)
	}
}

// decodeAs reads body into v by the schema of the operation with this pattern. It keeps the reason for the audit log.
func (c *call) decodeAs(pattern string, body []byte, v any) error {
	body, err := checkedBody(body)
	if err != nil {
		return malformedError(err)
	}
	body = c.document().canonical(pattern, wholeNumbers(body))
	faults, err := c.document().bodyFaults(pattern, body)
	if err != nil {
		return malformedError(err)
	}
	if len(faults) > 0 {
		return invalid(faults...)
	}
	if pattern == c.pattern && c.customer == nil { // in the result of a patch, the names have been replaced
		body, err = c.resolveBody(body)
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
	if c.r.Method == http.MethodPost && json.Unmarshal(body, &given) == nil { // that of a PUT is part of its object
		c.entry.Reason = cmp.Or(given.Reason, c.entry.Reason)
	}
	return nil
}

func malformedError(err error) *APIError {
	return malformed("The body is not the JSON that this call takes: " + err.Error() + ".")
}

// body reads the whole body.
func (c *call) body() ([]byte, error) {
	body, err := io.ReadAll(http.MaxBytesReader(c.w, c.r.Body, maxBody))
	if err != nil {
		return nil, tooLarge("The body is larger than 4 MiB, or did not arrive completely.")
	}
	return body, nil
}

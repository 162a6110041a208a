package admin

import (
	"context"
	"errors"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"sluice/conf"
	"sluice/node/admin/ui"
	"sluice/tenant/auth"
	"sluice/tenant/store"
)

// Self-service lets the customers of one tenant call some handlers of the admin API. What always holds:
//
//  1. The tenant is that of the verified credential. No operation has a parameter for it, and the document is checked
//     before each handler runs.
//  2. What belongs to another tenant gets the same response as what does not exist.
//  3. Every value in a response passes [shownToCustomers], and every error [errorForCustomers].
//  4. No call gives a key more than its maker has, or more than it had.
//  5. Nothing from before the last deletion of the tenant is shown, because its id may have been another customer's.

// Customer is the verified caller of self-service.
type Customer struct {
	Identity  *auth.Identity // its credential names a tenant, and has the permissions to read
	KeyID     string         // "": the credential is no API key
	KeyHash   auth.KeyHash   // of that key's newest text, as far as this node knows
	Address   netip.Addr
	RequestID string
	LogoutURL string // "": the caller has no session
	Settings  *conf.SelfService
	// HasRoute reports whether a route with this name or path is for the tenant. It must not learn of the others.
	HasRoute func(name string) bool
}

// customerRole is the role of customers in the audit log.
const customerRole = "customer"

// SelfService responds to customers. It is safe for concurrent use.
type SelfService struct {
	s   *Server
	mux *http.ServeMux
}

// NewSelfService returns the self-service of the node that s belongs to.
func NewSelfService(s *Server) *SelfService {
	x := &SelfService{s: s, mux: http.NewServeMux()}
	// Customers have only a share of the database and of the logs, so that operators and billing need not wait.
	reports, searches := semaphore.NewWeighted(1), semaphore.NewWeighted(2)
	handlers := map[string]handler{
		"GET /api/v1/openapi.json":  serveCustomersDocument,
		"GET /api/v1/account":       showAccount,
		"GET /api/v1/limits":        showOwnLimits,
		"GET /api/v1/balance":       inTurn(searches, showOwnBalance),
		"GET /api/v1/usage":         inTurn(reports, showOwnUsage),
		"GET /api/v1/requests":      inTurn(searches, withOwnLines(listOwnRequests)),
		"GET /api/v1/requests/{id}": inTurn(searches, withOwnLines(explainOwnRequest)),

		"GET /api/v1/keys":              ofOwnTenant(s.listKeys),
		"POST /api/v1/keys":             withBody(createOwnKey),
		"PATCH /api/v1/keys/{id}":       withOwnKey(restrictOwnKey),
		"POST /api/v1/keys/{id}/rotate": withOwnKey(rotateOwnKey),
		"DELETE /api/v1/keys/{id}":      withOwnKey(revokeOwnKey),

		"GET /api/v1/domains":           ofOwnTenant(s.listDomains),
		"POST /api/v1/domains":          withBody(addOwnDomain),
		"DELETE /api/v1/domains/{name}": ofOwnTenant(removeOwnDomain),
	}
	for pattern, h := range handlers {
		x.mux.Handle(pattern, x.serve(pattern, h))
	}
	x.mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		refuseUnrouted(w, r, x.mux, "The API has no such path; api/v1/openapi.json lists those that it has.")
	})
	return x
}

type customerKey struct{}

// Serve responds to a request whose path is relative to self_service.path.
func (x *SelfService) Serve(w http.ResponseWriter, r *http.Request, customer Customer) {
	setSecurityHeaders(w.Header())
	isPage := r.URL.Path == "/" || r.URL.Path == "/licenses.txt" || strings.HasPrefix(r.URL.Path, "/assets/")
	switch {
	case r.URL.Path == "":
		http.Redirect(w, r, customer.Settings.Path+"/", http.StatusFound)
	case isPage && customer.Settings.Page != nil && !mutates(r.Method):
		ui.SelfService().ServeHTTP(w, r)
	default:
		x.mux.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), customerKey{}, &customer)))
	}
}

// serve is [Server.serve] for customers.
func (x *SelfService) serve(pattern string, h handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		now := time.Now()
		customer := r.Context().Value(customerKey{}).(*Customer)
		id := customer.Identity
		c := &call{
			s: x.s, w: w, r: r, pattern: pattern, status: http.StatusOK,
			customer: customer, id: customer.RequestID, from: customer.Address,
			by: Operator{Name: id.Subject + " of " + id.Tenant, Method: id.Method},
		}
		err := c.admitCustomer()
		if err == nil {
			err = h(c)
		}
		if err != nil {
			c.status = c.writeError(errorForCustomers(err))
		}
		if mutates(r.Method) {
			c.audit(now)
		}
	})
}

// What an operation needs, as x-needs in the document says.
const (
	needsRead    = "read"
	needsKeys    = "keys"
	needsDomains = "domains"
)

// admitCustomer checks the permissions and the parameters of a call against the document.
func (c *call) admitCustomer() error {
	needs := selfServiceAPI().byPattern[c.pattern].tree.text("x-needs")
	if err := c.checkCustomer(needs); err != nil {
		return err
	}
	return selfServiceAPI().checkQuery(c.pattern, c.r.URL.Query()).err()
}

// checkCustomer returns an error unless the platform offers something, and the caller may use it.
func (c *call) checkCustomer(needs string) error {
	settings := c.customer.Settings
	var required []string
	switch {
	case needs == needsRead: // the route requires these permissions
	case needs == needsKeys && c.s.deps.InForce().Auth.APIKeys != nil:
		required = settings.Keys.Require
	case needs == needsDomains && settings.Domains != nil:
		required = settings.Domains.Require
	default:
		return notPermitted("This platform does not let you manage " + needs + ".")
	}
	if !c.customer.Identity.HasAll(required) {
		return notPermitted("To manage " + needs + ", you need the permissions " + strings.Join(required, ", ") + ".")
	}
	return nil
}

// errorForCustomers replaces the detail of a failure, which is for operators and may name nodes or the database.
func errorForCustomers(err error) error {
	tooSlow := errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled)
	if tooSlow || hasStatus(err, http.StatusServiceUnavailable) {
		return unavailable("This is not possible at the moment; try again.")
	}
	return err
}

// tenant returns the tenant of a customer's call.
func (c *call) tenant() string { return c.customer.Identity.Tenant }

// lastDeletion returns when the tenant of a customer's call was last deleted, or the zero time.
func (c *call) lastDeletion() (time.Time, error) {
	if !c.s.deps.Store.Configured() {
		return time.Time{}, nil
	}
	at, err := c.s.deps.Store.LastDeletion(c.r.Context(), c.tenant())
	return at, storeError(store.KindTenant, store.Object{}, "", err)
}

// ofOwnTenant calls a handler of the admin API with the customer's tenant as its parameter.
func ofOwnTenant(h handler) handler {
	return func(c *call) error {
		given := c.r.URL.Query()
		given.Set("tenant", c.tenant())
		c.r.URL.RawQuery = given.Encode()
		return h(c)
	}
}

// maxCustomersCall bounds a report or a search, with the wait for its turn.
const maxCustomersCall = 20 * time.Second

// inTurn calls h when one of the places is free.
func inTurn(places *semaphore.Weighted, h handler) handler {
	return func(c *call) error {
		ctx, cancel := context.WithTimeout(c.r.Context(), maxCustomersCall)
		defer cancel()
		if err := places.Acquire(ctx, 1); err != nil {
			return err
		}
		release := sync.OnceFunc(func() { places.Release(1) })
		defer release()
		c.r = c.r.WithContext(ctx)
		c.w = releasingWriter{c.w, release}
		return h(c)
	}
}

// releasingWriter frees a place when the response begins, so that a client that reads slowly does not keep it.
type releasingWriter struct {
	http.ResponseWriter
	release func()
}

func (w releasingWriter) WriteHeader(status int) {
	w.release()
	w.ResponseWriter.WriteHeader(status)
}

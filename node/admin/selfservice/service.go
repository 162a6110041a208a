package selfservice

import (
	"context"
	_ "embed"
	"errors"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"sluice/conf"
	"sluice/node/admin/api"
	"sluice/node/admin/domainapi"
	"sluice/node/admin/keyapi"
	"sluice/node/admin/logapi"
	"sluice/node/admin/tenantref"
	"sluice/node/admin/ui"
	"sluice/node/admin/usageapi"
	"sluice/tenant/store"
)

// Deps are the dependencies of self-service. All are required.
type Deps struct {
	// Self-service calls some handlers of these groups, for the customer's tenant only.
	Keys    *keyapi.Group
	Domains *domainapi.Group
	Usage   *usageapi.Group

	InForce  func() *conf.Document
	Facts    func(id, tier string) tenantref.Facts
	LogNodes func() []logapi.Node
	Explain  logapi.Explain
	Store    *store.Store
	Audit    api.Audit
	Log      *slog.Logger
}

// Handler responds to customers. It is safe for concurrent use.
type Handler struct {
	deps Deps
	env  api.Env
	mux  *http.ServeMux
}

// New returns the handler.
func New(deps Deps) *Handler {
	s := &Handler{deps: deps, mux: http.NewServeMux()}
	s.env = api.Env{
		Document: selfServiceAPI, Store: deps.Store, Audit: deps.Audit, Log: deps.Log, Filter: shownToCustomers,
	}
	// Limit the customers' concurrent reports and searches, so that operators and billing need not wait for them.
	reports, searches := semaphore.NewWeighted(1), semaphore.NewWeighted(2)
	handlers := map[string]api.Handler{
		"GET /api/v1/openapi.json":  serveCustomersDocument,
		"GET /api/v1/account":       s.showAccount,
		"GET /api/v1/limits":        s.showOwnLimits,
		"GET /api/v1/balance":       inTurn(searches, s.showOwnBalance),
		"GET /api/v1/usage":         inTurn(reports, s.showOwnUsage),
		"GET /api/v1/requests":      inTurn(searches, s.withOwnLines(listOwnRequests)),
		"GET /api/v1/requests/{id}": inTurn(searches, s.withOwnLines(explainOwnRequest)),

		"GET /api/v1/keys":              ofOwnTenant(s.deps.Keys.List),
		"POST /api/v1/keys":             api.WithBody(s.createOwnKey),
		"PATCH /api/v1/keys/{id}":       withOwnKey(s.restrictOwnKey),
		"POST /api/v1/keys/{id}/rotate": withOwnKey(s.rotateOwnKey),
		"DELETE /api/v1/keys/{id}":      withOwnKey(s.revokeOwnKey),

		"GET /api/v1/domains":           ofOwnTenant(s.deps.Domains.List),
		"POST /api/v1/domains":          api.WithBody(s.addOwnDomain),
		"DELETE /api/v1/domains/{name}": ofOwnTenant(s.removeOwnDomain),
	}
	for pattern, h := range handlers {
		s.mux.Handle(pattern, s.serve(pattern, h))
	}
	s.mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		api.RefuseUnrouted(w, r, s.mux, "The API has no such path; api/v1/openapi.json lists those that it has.")
	})
	return s
}

type customerKey struct{}

// Serve responds to a request whose path is relative to self_service.path.
func (s *Handler) Serve(w http.ResponseWriter, r *http.Request, customer api.Customer) {
	api.SetSecurityHeaders(w.Header())
	isPage := r.URL.Path == "/" || r.URL.Path == "/licenses.txt" || strings.HasPrefix(r.URL.Path, "/assets/")
	switch {
	case r.URL.Path == "":
		http.Redirect(w, r, customer.Settings.Path+"/", http.StatusFound)
	case isPage && customer.Settings.Page != nil && !api.Mutates(r.Method):
		ui.SelfService().ServeHTTP(w, r)
	default:
		s.mux.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), customerKey{}, &customer)))
	}
}

// serve passes a request through the check of permissions, the handler and the audit log, in this order.
func (s *Handler) serve(pattern string, h api.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		now := time.Now()
		customer := r.Context().Value(customerKey{}).(*api.Customer)
		id := customer.Identity
		c := s.env.NewCall(w, r, pattern)
		c.Customer = customer
		c.RequestID = customer.RequestID
		c.From = customer.Address
		c.By = api.Operator{Name: id.Subject + " of " + id.Tenant, Method: id.Method}
		err := s.admitCustomer(c)
		if err == nil {
			err = c.Once(h)
		}
		if err != nil {
			c.WriteError(errorForCustomers(err))
		}
		if api.Mutates(r.Method) {
			c.Record(now)
		}
	})
}

// The values of x-needs, an extension in the OpenAPI document that names the access which an operation requires.
const (
	needsRead    = "read"
	needsKeys    = "keys"
	needsDomains = "domains"
)

// admitCustomer checks the permissions and the parameters of a call against the document.
func (s *Handler) admitCustomer(c *api.Call) error {
	if err := s.checkCustomer(c, c.Operation().Text("x-needs")); err != nil {
		return err
	}
	return c.CheckQuery()
}

// checkCustomer returns an error unless the feature that needs names is enabled, and the caller has its permissions.
func (s *Handler) checkCustomer(c *api.Call, needs string) error {
	settings := c.Customer.Settings
	var required []string
	switch {
	case needs == needsRead: // the route requires these permissions
	case needs == needsKeys && s.deps.InForce().Auth.APIKeys != nil:
		required = settings.Keys.Require
	case needs == needsDomains && settings.Domains != nil:
		required = settings.Domains.Require
	default:
		return api.NotPermitted("This platform does not let you manage " + needs + ".")
	}
	if !c.Customer.Identity.HasAll(required) {
		return api.NotPermitted("To manage " + needs + ", you need the permissions " +
			strings.Join(required, ", ") + ".")
	}
	return nil
}

// errorForCustomers replaces the detail of a failure, which is for operators and may name nodes or the database.
func errorForCustomers(err error) error {
	tooSlow := errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled)
	if tooSlow || api.HasStatus(err, http.StatusServiceUnavailable) {
		return api.Unavailable("This is not possible at the moment; try again.")
	}
	return err
}

// lastDeletion returns when the tenant of a customer's call was last deleted, or the zero time.
func (s *Handler) lastDeletion(c *api.Call) (time.Time, error) {
	if !s.deps.Store.Configured() {
		return time.Time{}, nil
	}
	at, err := s.deps.Store.LastDeletion(c.R.Context(), c.Customer.Tenant())
	return at, api.StoreError(store.KindTenant, store.Object{}, "", err)
}

// ofOwnTenant calls a handler of the admin API with the customer's tenant as its parameter.
func ofOwnTenant(h api.Handler) api.Handler {
	return func(c *api.Call) error {
		given := c.R.URL.Query()
		given.Set("tenant", c.Customer.Tenant())
		c.R.URL.RawQuery = given.Encode()
		return h(c)
	}
}

// maxCustomersCall is the timeout of a customer's report or search, including the wait for the semaphore.
const maxCustomersCall = 20 * time.Second

// inTurn calls h when the semaphore has a free place.
func inTurn(places *semaphore.Weighted, h api.Handler) api.Handler {
	return func(c *api.Call) error {
		ctx, cancel := context.WithTimeout(c.R.Context(), maxCustomersCall)
		defer cancel()
		if err := places.Acquire(ctx, 1); err != nil {
			return err
		}
		release := sync.OnceFunc(func() { places.Release(1) })
		defer release()
		c.R = c.R.WithContext(ctx)
		c.W = releasingWriter{c.W, release}
		return h(c)
	}
}

// releasingWriter releases the semaphore when the response begins, so that a client that reads slowly does not hold it.
type releasingWriter struct {
	http.ResponseWriter
	release func()
}

func (w releasingWriter) WriteHeader(status int) {
	w.release()
	w.ResponseWriter.WriteHeader(status)
}

//go:embed openapi.yaml
var selfServiceYAML []byte

// selfServiceAPI returns the OpenAPI document of self-service, which is built at the first call.
var selfServiceAPI = sync.OnceValue(func() *api.Document {
	return api.ParseDocument(selfServiceYAML, "Next", "UsageSums", "Balance")
})

// Document returns the OpenAPI 3.1 document of self-service, as JSON.
func Document() []byte { return slices.Clone(selfServiceAPI().JSON()) }

// serveCustomersDocument responds with the document, whose server is the configured path.
func serveCustomersDocument(c *api.Call) error {
	return c.Text("application/json", selfServiceAPI().WithServer(c.Customer.Settings.Path))
}

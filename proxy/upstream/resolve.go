package upstream

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/cespare/xxhash/v2"

	"sluice/internal/wait"
)

const (
	// lookupInterval is how often a name is looked up. The TTL is not used, because resolvers do not report it.
	// Envoy's strict_dns uses the same interval.
	lookupInterval = 5 * time.Second
	// minLookupInterval is the shortest time between two lookups of one name when connections fail.
	minLookupInterval = time.Second
	// maxLookupWait is how long a request waits for the lookup of a name that had no address. Without this bound, a silent
	// resolver would hold nearly all requests for their connect timeout.
	maxLookupWait = time.Second
	// lookupTimeout bounds one lookup.
	lookupTimeout = 5 * time.Second
	// patientLookup bounds the search for a name without an address. It outlasts a silent domain of the search list,
	// for which the system's resolver waits 10 s by default (resolv.conf(5)).
	patientLookup = 30 * time.Second
)

// followDNS looks up the name of e regularly and updates its addresses, until ctx ends.
func (e *Endpoint) followDNS(ctx context.Context) {
	defer e.setAbsence(nil) // no request may wait for a lookup that never comes
	failed := false
	var fullName string
	var lastFound []netip.Addr
	for {
		found := e.lookupName(ctx, fullName)
		if ctx.Err() != nil {
			return
		}
		err := found.err()
		if err != nil && !failed {
			e.reg.opts.Log.Warn("the name of an upstream cannot be looked up",
				"service", e.id.service, "upstream", e.url, "error", err)
		}
		failed = err != nil
		e.reg.resolved(e, found)
		e.probeUnconfirmed(ctx, found)
		if len(found.addresses) > 0 && !slices.Equal(found.addresses, lastFound) {
			e.wasFound.Store(true)
			lastFound = found.addresses
			fullName = found.name
			if found.name == e.name { // the search may have ended in another domain
				fullName = e.reg.fullName(ctx, e.name, time.Since(found.began))
			}
		}
		if wait.Sleep(ctx, minLookupInterval) != nil {
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(lookupInterval - minLookupInterval):
		case <-e.lookupNow:
		}
	}
}

var errNoAddress = errors.New("the name has no address")

// lookupResult is what the resolver has said about a name.
type lookupResult struct {
	name       string // as it was asked for
	began      time.Time
	addresses  []netip.Addr // sorted
	err4, err6 error        // the resolver has failed for this family
}

// err returns why addresses may be missing, or nil.
func (l *lookupResult) err() error {
	if len(l.addresses) == 0 {
		return cmp.Or(l.err4, l.err6, errNoAddress)
	}
	return cmp.Or(l.err4, l.err6)
}

func (l *lookupResult) hasFailedFor(a netip.Addr) bool {
	if a.Is4() {
		return l.err4 != nil
	}
	return l.err6 != nil
}

// lookupName searches for e's name in the resolver's order. fullName is where it was last found, or "". That is never
// asked for first, or a name that one failure has moved to a later domain would not return.
func (e *Endpoint) lookupName(ctx context.Context, fullName string) *lookupResult {
	isWhole := strings.EqualFold(fullName, e.name+".")
	hasAddress := e.addressEndpoints()[0] != e
	isNew := !hasAddress && fullName == ""
	timeout := lookupTimeout
	if !hasAddress && !isWhole {
		timeout = patientLookup
	}
	if e.isNewShortName() {
		return lookupBoth(ctx, e.reg.opts.resolveShort, e.name, timeout)
	}
	resolve := e.reg.opts.Resolve
	found := lookupBoth(ctx, resolve, e.name, timeout)
	switch {
	case len(found.addresses) > 0:
	case found.err() != errNoAddress && (isWhole || isNew):
		// With ndots:5, the resolver tries the name as it is written last, after domains that may be silent. A name that
		// was found in one of these domains may belong to a stranger without it.
		direct := lookupBoth(ctx, resolve, e.name+".", lookupTimeout)
		if isWhole || len(direct.addresses) > 0 {
			return direct
		}
	case found.err() == errNoAddress && fullName != "":
		// Go reports only the error for the bare name, which hides that the resolver fails for a domain of the search list.
		// Only the name's own domain counts, or a broken one beside it would keep the addresses for ever.
		ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
		defer cancel()
		_, err := lookupFamily(ctx, resolve, "ip4", fullName)
		found.err4, found.err6 = err, err
	}
	return found
}

// lookupBoth looks up both families at once.
func lookupBoth(ctx context.Context, resolve resolveFunc, name string, timeout time.Duration) *lookupResult {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	l := &lookupResult{name: name, began: time.Now()}
	var four, six []netip.Addr
	var other sync.WaitGroup
	other.Go(func() { six, l.err6 = lookupFamily(ctx, resolve, "ip6", name) })
	four, l.err4 = lookupFamily(ctx, resolve, "ip4", name)
	other.Wait()
	l.addresses = slices.Concat(four, six)
	return l
}

// fullName returns a name with the domain of the search list in which it is found. It returns "" if that is not known, and
// a failure of the domain then counts as a name that does not exist. searchTook is how long it took to find the name.
func (r *Registry) fullName(ctx context.Context, name string, searchTook time.Duration) string {
	if r.opts.CanonicalName == nil || strings.HasSuffix(name, ".") {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, searchTook+minLookupInterval) // the next lookup waits for it
	defer cancel()
	canonical, err := r.opts.CanonicalName(ctx, name)
	isAlias := !strings.HasPrefix(strings.ToLower(canonical), strings.ToLower(name)+".")
	if err != nil || isAlias { // the target of an alias says nothing about the alias
		return ""
	}
	return canonical
}

// dialUntilDone connects to a name server, and closes the connection when ctx ends. [net.Resolver.LookupCNAME] would
// otherwise wait for its deadline, and delay the stop of the process.
func dialUntilDone(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, network, address)
	if err == nil {
		context.AfterFunc(ctx, func() { conn.Close() })
	}
	return conn, err
}

// lookupFamily returns the addresses of one family. It is no error if the resolver says that there are none.
func lookupFamily(ctx context.Context, resolve resolveFunc, network, name string) ([]netip.Addr, error) {
	list, err := resolve(ctx, network, name)
	var failed *net.DNSError
	var otherFamily *net.AddrError // the name is in /etc/hosts, with addresses of the other family
	notFound := errors.As(err, &failed) && failed.IsNotFound
	if notFound || errors.As(err, &otherFamily) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	list = slices.Clone(list)
	for i := range list {
		list[i] = list[i].Unmap()
	}
	slices.SortFunc(list, netip.Addr.Compare)
	return slices.Compact(list), nil
}

// reviewAddresses records a lookup with each known address of e's name, and returns the addresses to use from now on.
// A name may have no address for a while, such as that of a Kubernetes service without a ready replica. Its known
// addresses then stay until they may have another owner.
func (e *Endpoint) reviewAddresses(found *lookupResult) []netip.Addr {
	addresses := slices.Clone(found.addresses)
	for _, x := range e.addressEndpoints() {
		hasFailed := found.hasFailedFor(x.address)
		switch {
		case x == e:
		case slices.Contains(found.addresses, x.address):
			x.confirmation.confirm(found.began)
		case hasFailed || len(found.addresses) == 0:
			x.confirmation.doubt(!hasFailed)
			if x.mayReachOther() {
				x.log().Warn("upstream address dropped, because DNS does not confirm it", "error", found.err())
			} else {
				addresses = append(addresses, x.address)
			}
		default: // requests that have chosen it may still connect
			x.confirmation.doubt(false)
		}
	}
	slices.SortFunc(addresses, netip.Addr.Compare)
	return addresses
}

// resolved updates the endpoints for the current addresses of e's name. Existing ones stay unchanged. Those of
// removed addresses finish their exchanges.
func (r *Registry) resolved(e *Endpoint, found *lookupResult) {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := e.state.owner.Load()
	if r.inUse[e.id] != e || s == nil {
		return
	}
	addresses := e.reviewAddresses(found)
	old := e.addressEndpoints()
	list := make([]*Endpoint, 0, len(addresses))
	for _, a := range addresses {
		i := slices.IndexFunc(old, func(x *Endpoint) bool { return x.address == a })
		if i >= 0 {
			list = append(list, old[i])
			continue
		}
		x := e.at(a)
		if e.addresses.Load() == nil { // the first ones start with the health of their name, which may be that of one
			inherited := e.health()
			inherited.Unchecked = true
			x.restoreHealth(inherited)
		} else {
			x.state.join()
		}
		list = append(list, x)
	}
	if len(list) == 0 {
		list = append(list, e)
		// The cause is not wrapped, because a timeout of the resolver would count as one of the connection.
		err := fmt.Errorf("look up %s: %v", e.name, found.err())
		e.setAbsence(&absence{err: err, at: time.Now(), outdated: make(chan struct{})})
	} else {
		e.setAbsence(nil)
	}
	if slices.Equal(old, list) {
		return
	}
	e.addresses.Store(&list)
	if list[0] == e {
		e.reinstate()
		e.noteError(found.err().Error())
		e.noteUnreachable()
	}
	for _, x := range list {
		r.startUsing(x, s)
	}
	s.rebuild()
	for _, x := range old {
		if !slices.Contains(list, x) {
			r.stopUsing(x)
			if x == e {
				e.state.owner.Store(s) // e stays as the endpoint of the name
				e.state.unreachable.Store(false)
			} else {
				e.inheritCounts(x)
			}
		}
	}
	r.opts.Log.Info("upstream addresses changed", "service", e.id.service, "upstream", e.url, "addresses", addresses)
}

// absence is the result of a lookup that has left a name without an address.
type absence struct {
	err      error
	at       time.Time
	outdated chan struct{} // closed when the next lookup has ended
}

// setAbsence replaces the result of the last lookup, and wakes the requests that wait for that. a may be nil.
func (e *Endpoint) setAbsence(a *absence) {
	if old := e.unresolved.Swap(a); old != nil {
		close(old.outdated)
	}
}

// awaitAddress returns an error if e's name is known to have no address. Unless the last lookup is recent, it first
// waits a short time for the next one, which all requests share.
func (e *Endpoint) awaitAddress(ctx context.Context) error {
	last := e.unresolved.Load()
	if last != nil && time.Since(last.at) >= minLookupInterval {
		e.lookupSoon()
		select {
		case <-last.outdated:
			last = e.unresolved.Load()
		case <-time.After(maxLookupWait):
		case <-ctx.Done():
			return fmt.Errorf("look up %s: %w", e.name, ctx.Err())
		}
	}
	if last != nil {
		return last.err
	}
	return nil
}

// addressEndpoints returns one endpoint for each address of e's name, or only e when it has no name or the
// addresses are not known.
func (e *Endpoint) addressEndpoints() []*Endpoint {
	if list := e.addresses.Load(); list != nil {
		return *list
	}
	return []*Endpoint{e}
}

// at returns a new endpoint for one address of e's name. Host and TLS still use the name.
func (e *Endpoint) at(a netip.Addr) *Endpoint {
	_, port, _ := net.SplitHostPort(e.addr)
	x := &Endpoint{
		reg: e.reg, id: e.id, url: e.url, secure: e.secure, host: e.host, prefix: e.prefix,
		tls: e.tls, named: e, address: a, addr: net.JoinHostPort(a.String(), port),
	}
	x.seed = xxhash.Sum64String(x.url + " " + x.addr)
	x.pool = newPool(&e.reg.clock, e.reg.opts.IdleTimeout)
	x.state.init()
	x.confirmation.confirm(time.Now())
	x.alpn.Store(e.alpn.Load())
	return x
}

// Address returns the address and port of e when e is for one address of a DNS name, else "".
func (e *Endpoint) Address() string {
	if e.named == nil {
		return ""
	}
	return e.addr
}

// inheritCounts adds the counters of a removed address to those of e, because counters must never decrease.
func (e *Endpoint) inheritCounts(gone *Endpoint) {
	e.load.Add(gone.load.Load() >> loadBits << loadBits)
	e.failures.Add(gone.failures.Load())
	e.serverErrors.Add(gone.serverErrors.Load())
	e.state.openings.Add(gone.state.openings.Load())
}

// lookupSoon requests a lookup of e's name, because a connection to one of its addresses failed.
func (e *Endpoint) lookupSoon() {
	cmp.Or(e.named, e).lookupNow.Send() // does nothing without a name
}

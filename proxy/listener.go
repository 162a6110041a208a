package proxy

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"

	"sluice/conf"
	"sluice/internal/resources"
	"sluice/proxy/wire/connlimit"
	"sluice/proxy/wire/httpserver"
	"sluice/telemetry"
)

// Sockets opens listeners and makes their TLS configurations.
type Sockets struct {
	// Listen opens a socket, or takes over an inherited one.
	Listen func(network, address string) (net.Listener, error)
	// PassOn is called with each socket of Listen when its revision is applied, so that an upgrade hands it over. It may
	// be nil.
	PassOn func(network, address string, socket net.Listener) error
	// TLS makes the configuration of a TLS listener. It may be called for every
	// revision; the files that it loads must outlive the revision.
	TLS func(conf.TLS) (*tls.Config, error)
}

// Listeners are the sockets that accept client traffic, each with its server. They follow the configuration: a
// revision opens new ones and closes those that it no longer names. The others never stop accepting.
type Listeners struct {
	gateway *Gateway
	sockets Sockets
	log     *slog.Logger

	connsByAddress connlimit.Table // shared by all listeners
	conns          connlimit.Pool  // by namespace

	mu      sync.Mutex // guards open and retired
	open    map[string]*listener
	retired map[*listener]struct{} // removed or replaced by a reload, and finishing their requests
}

// listener is one open socket.
type listener struct {
	conf    conf.Listener
	socket  net.Listener
	limiter *connlimit.Limiter
	tls     atomic.Pointer[tls.Config] // nil: plain; swapped by reloads
	server  *httpserver.Server
	handler *listenerHandler // of server

	handshakes *handshakes

	stopping atomic.Bool   // Serve is expected to end
	ended    chan struct{} // closed when Serve has ended
}

func newListener(c conf.Listener, socket net.Listener, g *connlimit.Limiter, h *handshakes) *listener {
	return &listener{conf: c, socket: socket, limiter: g, handshakes: h, ended: make(chan struct{})}
}

// NewListeners returns listeners of which none is open.
func NewListeners(g *Gateway, sockets Sockets, log *slog.Logger) *Listeners {
	return &Listeners{gateway: g, sockets: sockets, log: log, open: make(map[string]*listener), retired: make(map[*listener]struct{})}
}

// Prepared has the sockets that a revision needs and that do not accept yet.
type Prepared struct {
	Unopened map[string]string // why ports of Gateways could not be opened, by address

	doc    *conf.Document
	opened map[string]*listener
	tls    map[string]*tls.Config
}

// Prepare opens the sockets that doc needs and that are not open yet, and compiles its TLS settings. If it fails,
// nothing has changed, and the problems have the reasons.
func (l *Listeners) Prepare(doc *conf.Document) (*Prepared, conf.Problems) {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := &Prepared{doc: doc, opened: make(map[string]*listener), tls: make(map[string]*tls.Config)}
	p.Unopened = make(map[string]string)
	var problems conf.Problems
	fault := func(i int, field string, err error) {
		path := fmt.Sprintf("listeners[%d].%s", i, field)
		problems = append(problems, conf.Problem{Position: doc.Pos(path), Path: path, Message: err.Error()})
	}
	for i, c := range doc.Listeners {
		if c.Gateway != nil {
			p.tls[c.Address] = c.Gateway.TLS
		} else if c.TLS != nil {
			config, err := l.sockets.TLS(*c.TLS)
			if err != nil {
				fault(i, "tls", err)
			}
			p.tls[c.Address] = config
		}
		if _, open := l.open[c.Address]; open {
			continue
		}
		socket, err := l.sockets.Listen("tcp", c.Address)
		if err != nil && c.Gateway != nil { // one Gateway must not stop the others
			p.Unopened[c.Address] = err.Error()
			continue
		}
		if err != nil {
			fault(i, "address", err)
			continue
		}
		p.opened[c.Address] = newListener(c, socket, l.newConnLimiter(c.Address), newHandshakes())
	}
	if len(problems) > 0 {
		p.Close()
		return nil, problems
	}
	return p, nil
}

// Close closes the sockets that were opened, unless Commit has taken them. p may be nil.
func (p *Prepared) Close() {
	if p == nil {
		return
	}
	for _, o := range p.opened {
		o.socket.Close()
	}
}

// Commit begins to accept on new sockets, replaces servers whose settings have changed, and stops accepting on
// sockets that the document no longer names. Requests in flight there finish, however long they take.
func (l *Listeners) Commit(p *Prepared) {
	l.mu.Lock()
	defer l.mu.Unlock()
	named := make(map[string]bool)
	descriptors := resources.MaxOpenFiles()
	resources.Sockets.SetLimit(descriptors)
	for _, c := range p.doc.Listeners {
		if p.Unopened[c.Address] != "" {
			continue
		}
		named[c.Address] = true
		if fresh := p.opened[c.Address]; fresh != nil {
			l.passOn(fresh)
		}
		o := cmp.Or(p.opened[c.Address], l.open[c.Address])
		if needsNewServer(o.conf, c) { // the old one keeps its settings for the connections that it has
			var err error
			if o, err = l.renew(o, c); err != nil {
				l.log.Error("listener keeps its previous settings",
					telemetry.KeyListener, c.Address, telemetry.KeyError, err)
				continue
			}
		}
		o.conf = c
		o.tls.Store(p.tls[c.Address])
		o.limiter.Use(l.connRules(&c, p.doc, descriptors))
		if o.server == nil {
			l.open[c.Address] = o
			delete(p.opened, c.Address)
			l.serve(o)
		}
	}
	for address, o := range l.open {
		if !named[address] {
			delete(l.open, address)
			o.stopping.Store(true) // first, or the end of Serve would count as a failure and make the node unready
			if s, ok := o.socket.(interface{ Unlisten() }); ok {
				s.Unlisten()
			}
			l.retire(o)
			l.log.Info("listener closed", telemetry.KeyListener, address)
		}
	}
}

func (l *Listeners) passOn(o *listener) {
	if l.sockets.PassOn == nil {
		return
	}
	if err := l.sockets.PassOn("tcp", o.conf.Address, o.socket); err != nil {
		l.log.Error("an upgrade cannot hand this listener over and will fail; restart instead",
			telemetry.KeyListener, o.conf.Address, telemetry.KeyError, err)
	}
}

// needsNewServer reports whether a running server cannot take over a change of a listener's settings.
func needsNewServer(was, is conf.Listener) bool {
	return (was.TLS == nil) != (is.TLS == nil) ||
		asksCertificate(was) != asksCertificate(is) || // open connections have none
		was.Timeout != is.Timeout || was.MinRate != is.MinRate || was.MaxHeader != is.MaxHeader ||
		was.MaxStreams != is.MaxStreams
}

func asksCertificate(l conf.Listener) (settings conf.ClientTLS) {
	if l.TLS != nil && l.TLS.Client != nil {
		settings = *l.TLS.Client
	}
	return settings
}

// renew makes a listener on a duplicate of the socket, so that the address never stops accepting, and lets the old
// one finish its requests.
func (l *Listeners) renew(o *listener, c conf.Listener) (*listener, error) {
	filer, ok := o.socket.(interface{ Duplicate() (net.Listener, error) })
	if !ok {
		return nil, errors.New("the socket cannot be duplicated; restart to apply")
	}
	socket, err := filer.Duplicate()
	if err != nil {
		return nil, err
	}
	l.retire(o)
	return newListener(c, socket, o.limiter, o.handshakes), nil
}

// serve starts the server of o.
func (l *Listeners) serve(o *listener) {
	o.server = l.newServer(o)
	go func() {
		defer close(o.ended)
		if err := o.server.Serve(o.limiter.Listen(o.socket)); err != nil && !o.stopping.Load() {
			l.log.Error("listener failed", telemetry.KeyListener, o.conf.Address, telemetry.KeyError, err)
			l.gateway.deps.Health.Set("listener "+o.conf.Address, err)
		}
	}()
	l.log.Info("listening", telemetry.KeyListener, o.conf.Address, telemetry.KeyAddress, o.socket.Addr().String(), "tls", o.tls.Load() != nil)
}

// Addresses returns the addresses that sockets are bound to, by their address in the configuration.
func (l *Listeners) Addresses() map[string]string {
	l.mu.Lock()
	defer l.mu.Unlock()
	out := make(map[string]string, len(l.open))
	for address, o := range l.open {
		out[address] = o.socket.Addr().String()
	}
	return out
}

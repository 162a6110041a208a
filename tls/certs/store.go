package certs

import (
	"cmp"
	"crypto/tls"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"sluice/conf"
	"sluice/telemetry"
)

// Options configure a Store. The zero value is safe.
type Options struct {
	// Poll is how often Run polls for changed files. Default: 400ms
	Poll time.Duration
	// Logger gets a warning for files that cannot be used, and a line for each reload. Default: none
	Logger *slog.Logger
	// ForClient says that the certificates identify sluice to servers, so they need no host names.
	ForClient bool
	// Issued returns the certificates that a CA has issued, which may be none yet. They serve the names that
	// no file has. nil: all certificates are in files.
	Issued func() []*tls.Certificate
	// Others returns the certificate for a name that neither files nor Issued serve, or nil. It is called during
	// handshakes, with the name in lower case, and may read a file or wait for a moment. nil: there are none.
	Others func(name string) *tls.Certificate
}

func (o Options) withDefaults() Options {
	o.Poll, o.Logger = cmp.Or(o.Poll, 400*time.Millisecond), cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	return o
}

// Store has the certificates of a listener, or the one that sluice presents to a service. It lives as long as the
// configuration names the files.
type Store struct {
	o     Options
	files []string // the paths of all pairs
	set   atomic.Pointer[certSet]

	mu      sync.Mutex       // guards the fields below
	pairs   []*pair          // in the order of the configuration
	standIn *tls.Certificate // made when there was no other

	afterCheck func() // called by Run after it checked the files; for tests
}

// Open loads the certificates. Its error has all faults.
func Open(list []conf.Certificate, o Options) (*Store, error) {
	s := &Store{o: o.withDefaults(), afterCheck: func() {}}
	if len(list) == 0 && s.o.Issued == nil {
		return nil, errors.New("no certificates")
	}
	var errs []error
	for _, files := range list {
		p := newPair(files)
		s.pairs = append(s.pairs, p)
		s.files = append(s.files, p.paths()...)
		errs = append(errs, s.openPair(p))
	}
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	s.replaceSetLocked()
	return s, nil
}

// replaceSetLocked makes the set for the next handshakes.
func (s *Store) replaceSetLocked() {
	var issued []*tls.Certificate
	if s.o.Issued != nil {
		issued = s.o.Issued()
	}
	next := newCertSet(s.pairs, issued)
	next.others = s.o.Others
	if len(next.fallback) == 0 {
		if s.standIn == nil {
			s.standIn = selfSigned(time.Now())
			s.o.Logger.Warn("there is no certificate yet: until the CA has issued one, " +
				"clients get one that sluice has signed itself")
		}
		next.fallback = []*tls.Certificate{s.standIn}
	}
	s.set.Store(next)
}

// Refresh is called when Options.Issued returns other certificates than before.
func (s *Store) Refresh() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.replaceSetLocked()
}

// openPair loads a pair that replaces no other.
func (s *Store) openPair(p *pair) error {
	_, err := p.load(func(contents [][]byte) (err error) {
		p.cert, err = p.parse(contents)
		return err
	})
	if err != nil {
		return err
	}
	if err := p.checkTime(p.cert, time.Now()); err != nil {
		s.o.Logger.Warn("certificate is not valid now, but is served because there is no other", telemetry.KeyError, err)
	}
	if len(p.cert.Leaf.DNSNames) == 0 && !s.o.ForClient {
		s.o.Logger.Warn("certificate names no host and is served only as the default", telemetry.KeyFile, p.Cert)
	}
	s.warnOfChain(p)
	return nil
}

func (s *Store) warnOfChain(p *pair) {
	if lacksIssuer(p.cert) {
		s.o.Logger.Warn("the certificate of the issuer is missing, so clients other than browsers refuse the connection: append it to the file, or use fullchain.pem",
			telemetry.KeyFile, p.Cert, "issuer", p.cert.Leaf.Issuer.String())
	}
}

// Incomplete returns the certificate files that lack the certificate of the issuer.
func (s *Store) Incomplete() (files []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range s.pairs {
		if lacksIssuer(p.cert) {
			files = append(files, p.Cert)
		}
	}
	return files
}

// Check loads changed files if they are valid, and reports whether there were any. Handshakes do not notice changes
// of a pair, because they read a set of their own.
func (s *Store) Check() (changed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range s.pairs {
		replaced, fault := p.reload(p.replace)
		if replaced {
			changed = true
			s.o.Logger.Info("certificate reloaded", telemetry.KeyFile, p.Cert, telemetry.KeyNotAfter, p.cert.Leaf.NotAfter)
			s.warnOfChain(p)
		} else if fault != nil {
			s.o.Logger.Warn("certificate not reloaded, the one before is still served",
				telemetry.KeyError, fault, telemetry.KeyFile, p.Cert, telemetry.KeyNotAfter, p.cert.Leaf.NotAfter)
		}
	}
	if changed {
		s.replaceSetLocked()
	}
	return changed
}

// Trouble returns why the present content of some files is not in use, or nil.
func (s *Store) Trouble() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	var list []error
	for _, p := range s.pairs {
		list = append(list, p.trouble())
	}
	return telemetry.Troubles(list...)
}

// GetCertificate returns the certificate for a handshake. It is for tls.Config.GetCertificate.
func (s *Store) GetCertificate(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	set := s.set.Load()
	c, err := set.choose(hello)
	set.noteGiven(c, hello.ServerName, time.Now())
	return c, err
}

// Expiry says until when the certificates for a name are valid.
type Expiry struct {
	Name     string    // host name or wildcard
	NotAfter time.Time // the earliest expiry among the certificates for the name, and the intermediates that they need

	Intermediate string    // the name of the intermediate that expires then; "": a certificate for Name does
	ServedUntil  time.Time // the expiry of the leaf, after which a certificate gives way to another
}

// Subject names the certificate that expires, as the subject of a sentence.
func (e Expiry) Subject() string {
	if e.Intermediate != "" {
		return "the intermediate certificate " + e.Intermediate + " in the chain of " + e.Name
	}
	return "the certificate of " + e.Name
}

// NotAfter returns the expiry of each name, sorted by name.
func (s *Store) NotAfter() []Expiry { return s.set.Load().expiries }

// Collect emits sluice_certificate_not_after_seconds; pass it to
// [telemetry.Metrics.Collect].
func (s *Store) Collect(emit telemetry.Emit) {
	for _, e := range s.NotAfter() {
		emit("sluice_certificate_not_after_seconds", float64(e.NotAfter.Unix()), e.Name)
	}
}

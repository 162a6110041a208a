package certs

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"sluice/conf"
	"sluice/internal/resources"
	"sluice/telemetry"
)

// maxRevocations returns the largest size of a file with revocation lists in bytes: about a million certificates.
// Parsing takes more than ten times as much, so a small memory lowers it.
func maxRevocations() int64 { return resources.Share(64, 64<<20) }

// Clients has the TLS configuration of a listener that asks clients for certificates. It lives as long as the
// listener has the same TLS settings.
type Clients struct {
	bundle
	settings conf.ClientTLS
	base     *tls.Config
	current  atomic.Pointer[tls.Config]
	lists    []crlExpiry // guarded by bundle.mu; of the lists that were not out of date yet
	outdated error       // guarded by bundle.mu; nil: none is
}

// crlExpiry says until when a revocation list is up to date.
type crlExpiry struct {
	issuer     string
	nextUpdate time.Time
}

// OpenClients loads the CAs and revocation lists. base has the other settings of the listener.
func OpenClients(settings conf.ClientTLS, base *tls.Config, o Options) (*Clients, error) {
	c := &Clients{settings: settings, base: base}
	files := []file{{"client CAs", settings.CA, maxFile}}
	if settings.CRL != "" {
		files = append(files, file{"revocation lists", settings.CRL, maxRevocations()})
	}
	if err := c.open(o, c.use, files...); err != nil {
		return nil, err
	}
	c.warnOfOldLists()
	return c, nil
}

// Config returns the configuration for a handshake. It is for tls.Config.GetConfigForClient.
func (c *Clients) Config(*tls.ClientHelloInfo) (*tls.Config, error) { return c.current.Load(), nil }

// Run reloads the files when they change, until ctx is done.
func (c *Clients) Run(ctx context.Context) error { return follow(ctx, c.o.Poll, c.paths(), c.Check) }

// Check reads the files now. Files that cannot be used change nothing.
func (c *Clients) Check() {
	c.bundle.Check()
	c.warnOfOldLists()
}

// warnOfOldLists warns once of each list that is out of date: usually, a job that fetches it has failed.
func (c *Clients) warnOfOldLists() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lists = slices.DeleteFunc(c.lists, func(list crlExpiry) bool {
		old := time.Now().After(list.nextUpdate)
		if old {
			c.outdated = fmt.Errorf("the revocation list of %s in %s is out of date since %s, so certificates that "+
				"were revoked later pass", list.issuer, c.settings.CRL, list.nextUpdate.UTC().Format(time.RFC3339))
			c.o.Logger.Warn("the revocation list is out of date, but still in force",
				telemetry.KeyFile, c.settings.CRL, "issuer", list.issuer, "next_update", list.nextUpdate)
		}
		return old
	})
}

// Trouble returns why the files are not in use or out of date, or nil.
func (c *Clients) Trouble() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return telemetry.Troubles(c.trouble(), c.outdated)
}

// use makes the configuration from the content of the files.
func (c *Clients) use(contents [][]byte) error {
	cas, err := parseChain(c.settings.CA, contents[0])
	if err != nil {
		return err
	}
	var lists []*x509.RevocationList
	if len(contents) > 1 {
		if lists, err = c.parseLists(contents[1], cas); err != nil {
			return err
		}
	}
	revoked, ends := revocations{}, []crlExpiry(nil)
	for _, list := range lists {
		if !list.NextUpdate.IsZero() {
			ends = append(ends, crlExpiry{list.Issuer.String(), list.NextUpdate})
		}
		for _, e := range list.RevokedCertificateEntries {
			revoked[revocation{string(list.RawIssuer), string(e.SerialNumber.Bytes())}] = struct{}{}
		}
	}
	next := c.base.Clone()
	next.ClientCAs = x509.NewCertPool()
	for _, a := range cas {
		next.ClientCAs.AddCert(a)
	}
	next.ClientAuth = tls.RequireAndVerifyClientCert
	if c.settings.Mode == "optional" {
		next.ClientAuth = tls.VerifyClientCertIfGiven
	}
	next.VerifyConnection = revoked.check
	// A resumed session would have been verified by the files of its first handshake.
	next.SessionTicketsDisabled = true
	c.current.Store(next)
	c.lists, c.outdated = ends, nil
	return nil
}

// revocation identifies a revoked certificate.
type revocation struct{ issuer, serial string }

// revocations has the revoked certificates of all lists.
type revocations map[revocation]struct{}

// parseLists reads revocation lists in PEM, or one in DER, which is how CAs publish them.
func (c *Clients) parseLists(data []byte, cas []*x509.Certificate) (lists []*x509.RevocationList, err error) {
	var all [][]byte
	for block := range pemBlocks(data) {
		if block.Type == "X509 CRL" {
			all = append(all, block.Bytes)
		}
	}
	if len(all) == 0 {
		all = [][]byte{data}
	}
	for i, der := range all {
		list, err := x509.ParseRevocationList(der)
		if err != nil {
			return nil, fmt.Errorf("revocation lists: %s: list %d is neither PEM (X509 CRL) nor DER: %w",
				c.settings.CRL, i+1, err)
		}
		signed := func(by *x509.Certificate) bool { return list.CheckSignatureFrom(by) == nil }
		if !slices.ContainsFunc(cas, signed) {
			return nil, fmt.Errorf("revocation lists: %s: list %d of %s is signed by no CA in %s",
				c.settings.CRL, i+1, list.Issuer, c.settings.CA)
		}
		lists = append(lists, list)
	}
	return lists, nil
}

var errRevoked = errors.New("the client's certificate has been revoked")

// check refuses a client whose certificate, or a CA above it, has been revoked. A client without a
// certificate has no chain.
func (r revocations) check(state tls.ConnectionState) error {
	if len(r) == 0 || len(state.VerifiedChains) == 0 {
		return nil
	}
	for _, chain := range state.VerifiedChains {
		if !slices.ContainsFunc(chain, r.has) {
			return nil
		}
	}
	return &tls.CertificateVerificationError{UnverifiedCertificates: state.PeerCertificates, Err: errRevoked}
}

func (r revocations) has(x *x509.Certificate) bool {
	_, revoked := r[revocation{string(x.RawIssuer), string(x.SerialNumber.Bytes())}]
	return revoked
}

package certs

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"slices"
)

// firstToExpire returns the certificate that expires first among those which clients need: the leaf, or an
// intermediate. roots has the roots that clients are assumed to trust; nil stands for those of this process.
//
// Clients need no root, because they have their own copy. Nor do they need what leads beyond a root, as a cross-signed
// copy of it does. A root is self-signed, and is in the file or among roots. A cross-signed copy of an unknown root
// cannot be told from an intermediate, so it counts.
func firstToExpire(cert *tls.Certificate, roots *x509.CertPool) *x509.Certificate {
	w := chainWalk{roots: roots, first: map[*x509.Certificate]*x509.Certificate{}}
	for _, der := range cert.Certificate[1:] {
		if x, err := x509.ParseCertificate(der); err == nil { // a client would not use it either
			w.others = append(w.others, x)
		}
	}
	expiresEarlier := func(x *x509.Certificate) bool { return x.NotAfter.Before(cert.Leaf.NotAfter) }
	if !slices.ContainsFunc(w.others, expiresEarlier) {
		return cert.Leaf // as usual, and no signature has to be checked
	}
	return w.from(cert.Leaf)
}

// chainWalk follows the issuers of a certificate through the others of its file.
type chainWalk struct {
	others []*x509.Certificate
	roots  *x509.CertPool
	first  map[*x509.Certificate]*x509.Certificate // the results of from; nil while it runs
}

// from returns the certificate that expires first on the way from x to a root. Among several ways it takes the one that
// lasts longest, as clients do. It returns nil if the way has come back to x.
func (w *chainWalk) from(x *x509.Certificate) *x509.Certificate {
	if first, seen := w.first[x]; seen {
		return first
	}
	w.first[x] = nil
	first := x
	if above := w.above(x); above != nil && above.NotAfter.Before(x.NotAfter) && !w.isIssuedByRoot(x) {
		first = above
	}
	w.first[x] = first
	return first
}

// above is from without x itself. It returns nil if the file has nothing that clients need above x.
func (w *chainWalk) above(x *x509.Certificate) (longest *x509.Certificate) {
	for _, issuer := range w.others {
		if !hasIssued(issuer, x) {
			continue
		}
		if isRoot(issuer) {
			return nil
		}
		if first := w.from(issuer); first != nil && (longest == nil || first.NotAfter.After(longest.NotAfter)) {
			longest = first
		}
	}
	return longest
}

// isIssuedByRoot reports whether roots has a self-signed certificate that has issued x. A node's trust store may also
// have intermediates, which clients lack.
func (w *chainWalk) isIssuedByRoot(x *x509.Certificate) bool {
	chains, err := x.Verify(x509.VerifyOptions{Roots: w.roots, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}})
	endsInRoot := func(chain []*x509.Certificate) bool { return isRoot(chain[len(chain)-1]) }
	return err == nil && slices.ContainsFunc(chains, endsInRoot)
}

// isRoot reports whether x is self-signed. It compares only the names, because a root's own signature may be by SHA-1.
func isRoot(x *x509.Certificate) bool { return bytes.Equal(x.RawSubject, x.RawIssuer) }

func hasIssued(issuer, x *x509.Certificate) bool {
	return bytes.Equal(issuer.RawSubject, x.RawIssuer) && x.CheckSignatureFrom(issuer) == nil
}

package certs

import (
	"crypto"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"strings"
	"testing"
	"time"

	"sluice/internal/must"
)

// holder is a name with its key, for which there may be several certificates.
type holder struct {
	name string
	key  crypto.Signer
}

func newHolder(name string) holder { return holder{name, newKey("ecdsa")} }

// sign returns a certificate for subject that expires in so many days. A name with a dot is that of a host.
func (h holder) sign(subject holder, days int) *x509.Certificate {
	template := &x509.Certificate{
		SerialNumber: big.NewInt(serial.Add(1)), Subject: pkix.Name{CommonName: subject.name},
		NotBefore: time.Now().AddDate(-1, 0, 0), NotAfter: time.Now().AddDate(0, 0, days),
		BasicConstraintsValid: true, IsCA: true, KeyUsage: x509.KeyUsageCertSign,
	}
	if strings.Contains(subject.name, ".") {
		template.IsCA, template.KeyUsage, template.DNSNames = false, x509.KeyUsageDigitalSignature, []string{subject.name}
	}
	parent := &x509.Certificate{Subject: pkix.Name{CommonName: h.name}}
	der := must.Get(x509.CreateCertificate(rand.Reader, template, parent, subject.key.Public(), h.key))
	return must.Get(x509.ParseCertificate(der))
}

func TestTheExpiryIsThatOfTheChainThatClientsNeed(t *testing.T) {
	oldRoot, root := newHolder("Old Root"), newHolder("Root")
	upper, issuing, other := newHolder("Upper CA"), newHolder("Issuing CA"), newHolder("Other CA")
	leaf, trusted := issuing.sign(newHolder("api.example"), 90), root.sign(root, 3000)
	lasting, soon, expired := root.sign(issuing, 900), root.sign(issuing, 3), root.sign(issuing, -1)
	upperSoon, crossSigned := root.sign(upper, 5), oldRoot.sign(root, -1)
	type list = []*x509.Certificate
	for name, c := range map[string]struct {
		rest        list
		unknownRoot bool // to the node; clients trust it
		alsoTrusted list // by the node
		want        *x509.Certificate
	}{
		"no chain":                          {want: leaf},
		"an intermediate that lasts":        {rest: list{lasting}, want: leaf},
		"one that expires soon":             {rest: list{soon}, want: soon},
		"one that has expired":              {rest: list{expired}, want: expired},
		"one of a private root":             {rest: list{soon}, unknownRoot: true, want: soon},
		"one that the node trusts":          {rest: list{soon}, alsoTrusted: list{soon}, want: soon},
		"a second that the node trusts":     {rest: list{upper.sign(issuing, 900), upperSoon}, alsoTrusted: list{upperSoon}, want: upperSoon},
		"the second of two":                 {rest: list{upper.sign(issuing, 900), upperSoon}, want: upperSoon},
		"an old copy beside its renewal":    {rest: list{expired, lasting}, unknownRoot: true, want: leaf},
		"an old copy beside a short one":    {rest: list{expired, soon}, want: soon},
		"an expired copy of the root":       {rest: list{lasting, root.sign(root, -1)}, unknownRoot: true, want: leaf},
		"an expired cross-sign":             {rest: list{lasting, crossSigned, oldRoot.sign(oldRoot, -1)}, want: leaf},
		"a cross-sign beside its root":      {rest: list{lasting, crossSigned, trusted}, unknownRoot: true, want: leaf},
		"a cross-sign above a short one":    {rest: list{soon, crossSigned}, want: soon},
		"a cross-sign of an unknown root":   {rest: list{lasting, crossSigned}, unknownRoot: true, want: crossSigned},
		"an expired one of another chain":   {rest: list{lasting, root.sign(other, -1)}, want: leaf},
		"an expired one with the same name": {rest: list{lasting, root.sign(newHolder("Issuing CA"), -1)}, want: leaf},
		"two that have signed each other":   {rest: list{other.sign(issuing, 900), issuing.sign(other, 900), soon}, want: soon},
	} {
		cert := &tls.Certificate{Leaf: leaf, Certificate: [][]byte{leaf.Raw}}
		for _, x := range c.rest {
			cert.Certificate = append(cert.Certificate, x.Raw)
		}
		roots := x509.NewCertPool()
		if !c.unknownRoot {
			roots.AddCert(trusted)
		}
		for _, x := range c.alsoTrusted {
			roots.AddCert(x)
		}
		if got := firstToExpire(cert, roots); !got.Equal(c.want) {
			t.Errorf("%s: got %s until %v, want %s until %v", name, got.Subject, got.NotAfter, c.want.Subject, c.want.NotAfter)
		}
	}
}

func TestAnExpiredIntermediateIsNamedButPagesNobody(t *testing.T) {
	root, issuing, host := newHolder("Root"), newHolder("Issuing CA"), newHolder("api.example")
	leaf, intermediate := issuing.sign(host, 90), root.sign(issuing, -1)
	encode := func(kind string, der []byte) []byte { return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}) }
	s := open(t, put(t, t.TempDir(), "api", issued{
		cert: append(encode("CERTIFICATE", intermediate.Raw), encode("CERTIFICATE", leaf.Raw)...),
		key:  encode("PRIVATE KEY", must.Get(x509.MarshalPKCS8PrivateKey(host.key))),
	}))
	want := Expiry{Name: "api.example", NotAfter: intermediate.NotAfter, Intermediate: "Issuing CA", ServedUntil: leaf.NotAfter}
	if got := s.NotAfter(); len(got) != 1 || got[0] != want {
		t.Errorf("got %v, want %v", got, want)
	}
	const text = "the intermediate certificate Issuing CA in the chain of api.example expired at"
	if err := s.Expired(time.Now()); err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got the problem %v, want %q", err, text)
	}
	must.Get(s.GetCertificate(hello("api.example")))
	if names := s.GivenExpired(time.Now()); names != nil {
		t.Errorf("got a page for %v, although clients may have their own copy of the intermediate", names)
	}
}

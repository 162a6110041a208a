package certs

import (
	"crypto/tls"
	"testing"
	"time"

	"sluice/conf"
)

// pairOf returns a certificate as a CA issues it.
func pairOf(t *testing.T, i issued) *tls.Certificate {
	t.Helper()
	c, err := tls.X509KeyPair(i.cert, i.key)
	if err != nil {
		t.Fatal(err)
	}
	return &c
}

func TestFilesComeBeforeIssuedCertificates(t *testing.T) {
	dir := t.TempDir()
	both, wildcard, late := issue("rsa", time.Hour, "both.example"), issue("ecdsa", time.Hour, "*.wild.example"), issue("ecdsa", -time.Minute, "late.example")
	var list []*tls.Certificate
	serials := map[string]int64{"both.example": both.serial, "a.wild.example": wildcard.serial}
	for _, name := range []string{"both.example", "a.wild.example", "late.example", "only.example"} {
		i := issue("ecdsa", 2*time.Hour, name)
		list = append(list, pairOf(t, i))
		if serials[name] == 0 {
			serials[name] = i.serial
		}
	}
	s, err := Open(nil, Options{Issued: func() []*tls.Certificate { return list }})
	if err != nil {
		t.Fatal(err)
	}
	if got := serialOf(t, s, hello("unknown.example")); got != list[0].Leaf.SerialNumber.Int64() {
		t.Errorf("without files, an unknown name gets %d, want the first that was issued", got)
	}
	files := []conf.Certificate{put(t, dir, "both", both), put(t, dir, "wildcard", wildcard), put(t, dir, "late", late)}
	if s, err = Open(files, Options{Issued: func() []*tls.Certificate { return list }}); err != nil {
		t.Fatal(err)
	}
	for name, want := range serials {
		if got := serialOf(t, s, hello(name)); got != want {
			t.Errorf("%s: got certificate %d, want %d", name, got, want)
		}
	}
	for _, e := range s.NotAfter() {
		if left := time.Until(e.NotAfter); left < 0 {
			t.Errorf("%s expires in %s, though there is a valid certificate", e.Name, left)
		}
	}
}

func TestThereIsACertificateBeforeTheFirstIsIssued(t *testing.T) {
	var list []*tls.Certificate
	s, err := Open(nil, Options{Issued: func() []*tls.Certificate { return list }})
	if err != nil {
		t.Fatal(err)
	}
	c, err := s.GetCertificate(hello("api.example"))
	if err != nil || c.Leaf.VerifyHostname("api.example") == nil || len(s.NotAfter()) > 0 {
		t.Errorf("got %v, %v, and expiries %v; want one for no name, of which nobody is warned", c.Leaf.Subject, err, s.NotAfter())
	}
	i := issue("ecdsa", time.Hour, "api.example")
	list = append(list, pairOf(t, i))
	s.Refresh()
	if got := serialOf(t, s, hello("api.example")); got != i.serial {
		t.Errorf("got certificate %d after the first was issued, want %d", got, i.serial)
	}
}

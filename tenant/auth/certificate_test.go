package auth

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"net/url"
	"testing"
	"time"
)

func TestACertificateNamesTenantAndSubject(t *testing.T) {
	now := time.Now()
	spiffe, err := url.Parse("spiffe://acme.example/billing")
	if err != nil {
		t.Fatal(err)
	}
	cert := &x509.Certificate{
		Subject:  pkix.Name{CommonName: "billing service", Organization: []string{"acme"}, OrganizationalUnit: []string{"a", "b"}},
		DNSNames: []string{"billing.acme.example"}, EmailAddresses: []string{"ops@acme.example"}, URIs: []*url.URL{spiffe},
		NotAfter: now.Add(time.Hour),
	}
	for _, c := range []struct {
		fields          CertificateFields
		tenant, subject string
		reason          string
	}{
		{CertificateFields{"organization", "common_name"}, "acme", "billing service", ""},
		{CertificateFields{"dns", "uri"}, "billing.acme.example", "spiffe://acme.example/billing", ""},
		{CertificateFields{"", "email"}, "", "ops@acme.example", ""},
		{CertificateFields{"organizational_unit", ""}, "", "", ReasonMalformed}, // two tenants
		{CertificateFields{"common_name", ""}, "", "", ReasonMalformed},         // no tenant has a space
	} {
		id, err := c.fields.Identify(cert, now)
		if c.reason != "" {
			if Reason(err) != c.reason {
				t.Errorf("%v: %v, want reason %s", c.fields, err, c.reason)
			}
			continue
		}
		if err != nil || id.Tenant != c.tenant || id.Subject != c.subject || !id.Authenticated() {
			t.Errorf("%v: %+v, %v; want %s and %s", c.fields, id, err, c.tenant, c.subject)
		}
	}
	if _, err := (CertificateFields{Subject: "dns"}).Identify(cert, now.Add(2*time.Hour)); Reason(err) != ReasonExpired {
		t.Errorf("an expired certificate: %v", err)
	}
}

func TestATokenAndACertificateOfOneTenant(t *testing.T) {
	cert := &Identity{Tenant: "acme", TenantSource: TenantFromCertificate, Method: MethodCertificate}
	staff := &Identity{Subject: "ann", Method: MethodJWT}
	if id, err := staff.Join(cert); err != nil || id.Tenant != "acme" || id.Subject != "ann" || id.Method != MethodJWT {
		t.Errorf("a token without a tenant: %+v, %v", id, err)
	}
	if staff.Tenant != "" {
		t.Error("the shared identity of the token was changed")
	}
	if _, err := (&Identity{Tenant: "other", Method: MethodJWT}).Join(cert); Reason(err) != ReasonTenantMismatch {
		t.Errorf("a token of another tenant: %v", err)
	}
	if id, err := (*Identity)(nil).Join(cert); err != nil || id != cert {
		t.Errorf("only the certificate: %+v, %v", id, err)
	}
}

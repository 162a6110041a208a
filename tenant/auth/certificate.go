package auth

import (
	"crypto/x509"
	"time"
)

// CertificateFields says which fields of a client's certificate name its tenant and its subject, by the words of the
// configuration. Without either, certificates are no credentials.
type CertificateFields struct{ Tenant, Subject string }

// Identify returns the identity that a verified certificate proves at the time now, or an *Error.
func (f CertificateFields) Identify(cert *x509.Certificate, now time.Time) (*Identity, error) {
	if now.After(cert.NotAfter) { // since the connection began
		return nil, invalidToken(ReasonExpired, "The client certificate has expired", nil)
	}
	id := &Identity{Method: MethodCertificate, Expires: cert.NotAfter}
	if names := fieldOf(cert, f.Tenant); len(names) > 0 {
		if len(names) > 1 || !ValidTenant(names[0]) {
			return nil, malformed("The field %s of the client certificate does not name one tenant", f.Tenant)
		}
		id.Tenant, id.TenantSource = names[0], TenantFromCertificate
	}
	if names := fieldOf(cert, f.Subject); len(names) > 0 {
		if !printable(names[0], maxSubject) {
			return nil, malformed("The field %s of the client certificate is not 1 to %d printable bytes",
				f.Subject, maxSubject)
		}
		id.Subject = names[0]
	}
	return id, nil
}

// fieldOf returns the values of a field of the subject or of subjectAltName.
func fieldOf(cert *x509.Certificate, field string) []string {
	switch field {
	case "common_name":
		if cert.Subject.CommonName != "" {
			return []string{cert.Subject.CommonName}
		}
	case "organization":
		return cert.Subject.Organization
	case "organizational_unit":
		return cert.Subject.OrganizationalUnit
	case "dns":
		return cert.DNSNames
	case "email":
		return cert.EmailAddresses
	case "uri":
		var texts []string
		for _, u := range cert.URIs {
			texts = append(texts, u.String())
		}
		return texts
	}
	return nil
}

// Join returns the identity of a request with a certificate and another credential, which is id. The other
// credential says who calls. Of the certificate, only the tenant counts, which must be the same if both name one.
func (id *Identity) Join(certificate *Identity) (*Identity, error) {
	switch {
	case id == nil:
		return certificate, nil
	case certificate.Tenant == "" || certificate.Tenant == id.Tenant:
		return id, nil
	case id.Tenant != "":
		return nil, forbidden(ReasonTenantMismatch,
			"The credential belongs to another tenant than the client certificate")
	}
	joined := *id
	joined.Tenant, joined.TenantSource = certificate.Tenant, certificate.TenantSource
	return &joined, nil
}

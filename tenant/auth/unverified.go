package auth

import "errors"

// Unverified is a token whose signature and dates were not checked. It proves nothing, so no request may pass by it.
// sluice init reads from it how to configure an issuer.
type Unverified struct {
	Algorithm string
	Claims    map[string]any

	header tokenHeader
}

// ParseUnverified decodes the first two parts of a JWT.
func ParseUnverified(header, payload string) (*Unverified, error) {
	h, err := decodeHeader(header)
	if err != nil {
		return nil, err
	}
	claims, err := decodeObject(payload)
	if err != nil {
		return nil, err
	}
	algorithm, _ := h.alg.(string)
	return &Unverified{Algorithm: algorithm, Claims: claims, header: h}, nil
}

// Has reports whether the token has a claim. The name is read like that in tenant_claim.
func (t *Unverified) Has(claim string) bool {
	_, found := lookupClaim(t.Claims, claim)
	return found
}

// Tier returns the tier that a claim names, or "".
func (t *Unverified) Tier(claim string) string { return tierClaim(t.Claims, claim) }

// OfMachine reports whether a program got the token for itself.
func (t *Unverified) OfMachine() bool {
	subject, _ := t.Claims["sub"].(string)
	return machineClient(t.Claims, subject) != ""
}

// CheckForm returns why an issuer with this tenant_claim rejects every token of this form, or nil. The error repeats no
// value of the token.
func (t *Unverified) CheckForm(tenant string) error {
	_, badTenant := tenantClaim(t.Claims, tenant)
	_, badSubject := subjectClaim(t.Claims)
	badHeader := (&signedToken{header: t.header}).checkHeader()
	for _, err := range []*Error{badHeader, checkDates(t.Claims), badSubject, badTenant} {
		if err != nil {
			return errors.New(err.Description)
		}
	}
	if !t.Has("exp") {
		return errors.New(malformed("The claim %q is missing", "exp").Description)
	}
	return nil
}

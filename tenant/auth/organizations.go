package auth

import "strings"

// organization stands for the tid claim of a token in the name of an issuer. Entra ID has one issuer for each
// organization, but one key set for all. Its discovery documents and key sets write issuers in this way.
const organization = "{tenantid}"

// issuersOf returns the configured issuers of a token. One that is configured by its exact name comes before one for
// all organizations.
func (v *Verifier) issuersOf(claims map[string]any) []*trustedIssuer {
	iss, _ := claims["iss"].(string)
	if strings.Contains(iss, organization) {
		return nil
	}
	if exact := v.issuers[iss]; exact != nil {
		return exact
	}
	tid, _ := claims["tid"].(string)
	if tid == "" {
		return nil
	}
	return v.issuers[strings.Replace(iss, "/"+tid+"/", "/"+organization+"/", 1)]
}

// ofAllOrganizations reports whether the issuer stands for those of all organizations.
func (is *trustedIssuer) ofAllOrganizations() bool { return strings.Contains(is.name, organization) }

// signsFor reports whether the key may sign tokens of the organization in claims. The key set of all organizations
// also has keys that are only for one, such as that of personal accounts.
func (k *publicKey) signsFor(claims map[string]any) bool {
	tid, _ := claims["tid"].(string)
	return k.issuer == "" || strings.Contains(k.issuer, "/"+organization+"/") || strings.Contains(k.issuer, "/"+tid+"/")
}

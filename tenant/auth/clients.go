package auth

import "strings"

// machineClient returns the client of a token that a program got for itself, by the client credentials grant, or "".
// The subject of such a token is the client (RFC 9068 §2.2), after which Auth0 writes @clients. A user's token names a
// client, too, but has another subject.
func machineClient(claims map[string]any, subject string) string {
	if client, ofAuth0 := strings.CutSuffix(subject, "@clients"); ofAuth0 {
		if azp, named := claims["azp"]; !named || azp == client {
			return client
		}
	}
	for _, name := range []string{"client_id", "azp", "cid"} { // cid is Okta's
		if claims[name] == subject {
			return subject
		}
	}
	return ""
}

// OfClientsTenant returns the identity of a machine token with the tenant that an operator has given its client.
func (id *Identity) OfClientsTenant(tenant string) *Identity {
	joined := *id
	joined.Tenant = tenant
	joined.TenantSource = TenantFromClient
	return &joined
}

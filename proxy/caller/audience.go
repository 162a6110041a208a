package caller

import (
	"errors"
	"slices"
	"strings"

	"sluice/conf"
	"sluice/tenant/auth"
)

// A route may have audiences of its own. Its tokens then have a verifier of their own, so that no other route accepts
// them, and it accepts no others.

// audienceOf returns the key of a route's verifier in Rules.audiences, or "" for that of the issuers.
func audienceOf(r *conf.Route) string {
	if r.MCP == nil {
		return ""
	}
	return strings.Join(r.MCP.Audience, "\n")
}

// CompileAudiences compiles the verifiers of the routes with audiences of their own. They keep the cached tokens of
// the previous rules where that is possible.
func (r *Rules) CompileAudiences(doc *conf.Document, keys *auth.KeyStore, o auth.Options, previous *Rules) error {
	var faults []error
	for i := range doc.Routes {
		rt := &doc.Routes[i]
		key := audienceOf(rt)
		if key == "" || r.audiences[key] != nil {
			continue
		}
		settings := doc.Auth
		settings.Issuers = issuersFor(doc.Auth.Issuers, rt.MCP.Audience)
		o.Previous = previous.audiences[key]
		verifier, err := auth.Compile(settings, keys, o)
		faults = append(faults, err)
		if r.audiences == nil {
			r.audiences = map[string]*auth.Verifier{}
		}
		r.audiences[key] = verifier
	}
	return errors.Join(faults...)
}

// issuersFor returns each issuer once for each audience. Of several entries for one issuer, that with the audience has
// the settings, or else the first.
func issuersFor(all []conf.Issuer, audiences []string) (issuers []conf.Issuer) {
	for _, audience := range audiences {
		for _, is := range all {
			if is.Audience == audience {
				issuers = append(issuers, is)
			}
		}
		for _, is := range all {
			is.Audience = audience
			listed := func(other conf.Issuer) bool { return other.Issuer == is.Issuer && other.Audience == audience }
			if !slices.ContainsFunc(issuers, listed) {
				issuers = append(issuers, is)
			}
		}
	}
	return issuers
}

func (r *Rules) verifierOf(rt *Route) *auth.Verifier {
	if rt.audience == "" {
		return r.Verifier
	}
	return r.audiences[rt.audience]
}

// verifyToken verifies a token for the first candidate route whose audience it has.
func (x *Identification) verifyToken(token string) (id *auth.Identity, err error) {
	if x.rules.audiences == nil {
		return x.verifyWith(x.rules.Verifier, token)
	}
	for _, i := range x.match.Candidates() {
		rt := x.rules.Routes[i]
		if rt.Mode == Ignored {
			continue
		}
		x.verifier = x.rules.verifierOf(rt)
		id, err = x.verifyWith(x.verifier, token)
		if auth.Reason(err) != auth.ReasonWrongAudience {
			break
		}
	}
	return id, err
}

// checkAudience returns an error if the token was verified for another candidate, and is not for the selected route.
func (x *Identification) checkAudience(rt *Route) error {
	if x.verifier == nil || x.verifier == x.rules.verifierOf(rt) {
		return nil
	}
	_, err := x.verifyWith(x.rules.verifierOf(rt), x.Credential.Text)
	return err
}

package auth

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"sluice/internal/weburl"
)

// The functions of this file say what a refused token has and what the configuration wants instead. Operators
// read that in the access log and in explanations of requests. Clients do not get it.

// maxShown bounds what a cause quotes of a token, in bytes. The access log cuts the whole error after 224, so what the
// configuration has comes before what the token has.
const maxShown = 100

// shown returns a claim or a header parameter of a token as JSON, shortened.
func shown(value any) string {
	var b bytes.Buffer
	encoder := json.NewEncoder(&b)
	encoder.SetEscapeHTML(false) // addresses have &
	if encoder.Encode(value) != nil {
		return "unreadable"
	}
	text := strings.TrimSuffix(b.String(), "\n")
	if len(text) > maxShown {
		text = strings.ToValidUTF8(text[:maxShown], "") + "…"
	}
	return text
}

func (v *Verifier) unknownIssuer(claims map[string]any) error {
	iss, _ := claims["iss"].(string)
	for _, is := range v.order {
		if strings.TrimSuffix(iss, "/") == strings.TrimSuffix(is.name, "/") {
			return fmt.Errorf("the trailing slash differs: auth.issuers has %q, iss is %s", is.name, shown(iss))
		}
	}
	return fmt.Errorf("iss is %s, which auth.issuers does not have", shown(claims["iss"]))
}

func (is *trustedIssuer) wrongAudience(claims map[string]any) error {
	if aud, present := claims["aud"]; present {
		return fmt.Errorf("%q is not in aud, which is %s", is.audience, shown(aud))
	}
	return fmt.Errorf("there is no aud, and %q is neither client_id %s nor azp %s",
		is.audience, shown(claims["client_id"]), shown(claims["azp"]))
}

func (is *trustedIssuer) unknownKey(kid any) error {
	return fmt.Errorf("kid is %s, which %s does not list", shown(kid), weburl.Public(is.keys))
}

// badSignature mentions another audience: tokens that Entra ID issues for Microsoft's own services have
// signatures that only those services can verify.
func (is *trustedIssuer) badSignature(claims jwt.MapClaims, err error) error {
	if isFor(claims, is.audience) {
		return err
	}
	return fmt.Errorf("%w; %w", is.wrongAudience(claims), err)
}

// offBy says how far a date, which checkDates has accepted, is from now. A difference that many tokens have is that
// of the clocks.
func offBy(name string, claims map[string]any, now time.Time) error {
	seconds, _ := claims[name].(float64)
	distance := time.Duration(now.Unix()-int64(seconds)) * time.Second
	if distance < 0 {
		return fmt.Errorf("%s is in %v by the clock of this machine", name, -distance)
	}
	return fmt.Errorf("%s was %v ago by the clock of this machine", name, distance)
}

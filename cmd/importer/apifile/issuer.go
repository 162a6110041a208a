package apifile

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"sluice/tenant/auth"
)

// Issuer says whose tokens the API accepts, and which of their claims count.
type Issuer struct {
	URL, Audience string
	TenantClaim   string

	TierClaim, PermissionsClaim string // may be empty

	notes []string
}

const (
	// organizationClaim is where Auth0 names the tenant.
	organizationClaim = "org_id"
	useFlags          = "use --issuer and --audience"
)

// NamedIssuer returns the issuer for a user who has no token at hand.
func NamedIssuer(issuer, audience string) (*Issuer, error) {
	if !isIssuerURL(issuer) {
		return nil, errors.New("--issuer takes the URL in the tokens' iss claim, such as https://acme.eu.auth0.com/, " +
			"without a user, a query or braces")
	}
	if !isPlainText(audience) {
		return nil, errors.New("--audience takes the identifier of your API, in visible characters without braces")
	}
	notes := []string{
		"The issuer must equal the tokens' iss claim exactly. A token without org_id gets 403; if yours name the " +
			"tenant in another claim, change tenant_claim.",
		noTier,
	}
	i := &Issuer{URL: issuer, Audience: audience, TenantClaim: organizationClaim, notes: notes}
	i.PermissionsClaim = rolesClaim(issuer)
	return i, nil
}

// summary says whom the file trusts, and what to change if init has guessed wrong.
func (i *Issuer) summary() []string {
	trust := fmt.Sprintf("The gateway trusts tokens of %s for %s. The claim %s names the tenant.",
		i.URL, i.Audience, i.TenantClaim)
	permissions := fmt.Sprintf("The gateway reads permissions from the claim %s. If your provider has them in "+
		"another, set permissions_claim.", cmp.Or(i.PermissionsClaim, "permissions"))
	return slices.Concat([]string{trust}, i.notes, []string{permissions})
}

// These match the issuers of some providers.
var (
	keycloakIssuer = regexp.MustCompile(`/realms/[^/]+$`)
	cognitoIssuer  = regexp.MustCompile(`^https://cognito-idp\.`)
	entraIssuer    = regexp.MustCompile(`^https://(login\.microsoftonline\.\w+|sts\.windows\.net|.+\.ciamlogin\.com)/`)
)

// rolesClaim returns the claim in which a provider has the roles that its administrator assigns, or "". It is never
// one with scopes, because a client may be free to ask for any of those.
func rolesClaim(issuer string) string {
	switch {
	case keycloakIssuer.MatchString(issuer):
		return "realm_access.roles"
	case cognitoIssuer.MatchString(issuer):
		return "cognito:groups"
	case entraIssuer.MatchString(issuer):
		return "roles"
	}
	return ""
}

// IssuerOf returns the issuer of an access token, as a user has pasted it. An error says what to do instead.
func IssuerOf(pasted string) (*Issuer, error) {
	token, err := parseToken(pasted)
	if err != nil {
		return nil, err
	}
	if err := checkKind(token); err != nil {
		return nil, err
	}
	issuer := new(Issuer)
	issuer.URL, _ = token.Claims["iss"].(string)
	if err := issuer.findAudience(token); err != nil {
		return nil, err
	}
	if err := token.CheckForm(""); err != nil {
		return nil, fmt.Errorf("the gateway would reject this token. %w. Give another token", err)
	}
	if !token.Has("permissions") {
		issuer.PermissionsClaim = rolesClaim(issuer.URL)
	}
	issuer.findTenant(token)
	issuer.findTier(token)
	issuer.noteCognitoAttributes(token)
	if err := token.CheckForm(issuer.TenantClaim); err != nil {
		return nil, fmt.Errorf("the gateway would reject this token. %w. Give another token, or %s and correct "+
			"tenant_claim in %s", err, useFlags, Name)
	}
	return issuer, nil
}

// isPlainText reports whether text can be the default of a variable, and can be shown in a terminal. Braces could
// begin or end a variable, and {tenantid} in an issuer would trust every organization.
func isPlainText(text string) bool {
	special := func(c rune) bool { return !unicode.IsPrint(c) || c == '{' || c == '}' }
	trimmed := text != "" && strings.TrimSpace(text) == text
	return trimmed && utf8.ValidString(text) && !strings.ContainsFunc(text, special)
}

// isIssuerURL reports whether the gateway can find the keys of an issuer.
func isIssuerURL(text string) bool {
	u, err := url.Parse(text)
	if err != nil || !isPlainText(text) || strings.ContainsAny(text, " ?#") {
		return false
	}
	return (u.Scheme == "https" || u.Scheme == "http") && u.Hostname() != "" && u.User == nil
}

// providersAudience matches the audiences of a provider's own APIs: the user info, Auth0's Management API, Keycloak's
// account console and Microsoft Graph.
var providersAudience = regexp.MustCompile(`^(.*/userinfo|.*\.auth0\.com/api/v2/|account|` +
	`00000003-0000-0000-c000-000000000000|https://graph\.microsoft\.com/?)$`)

// keycloaksClient matches Keycloak's own clients, which it adds to aud for each user who has one of their roles.
var keycloaksClient = regexp.MustCompile(
	`^(realm-management|broker|(account|security-admin)-console|admin-cli|.+-realm)$`)

func (i *Issuer) isProvidersOwn(audience string) bool {
	ofKeycloak := keycloakIssuer.MatchString(i.URL) && keycloaksClient.MatchString(audience)
	return ofKeycloak || providersAudience.MatchString(audience)
}

// audienceClaims are those in which the gateway looks for the audience, in this order.
var audienceClaims = []string{"aud", "client_id", "azp"}

// findAudience takes the only audience that is not the provider's. Like the gateway, it takes the client of a token
// without aud.
func (i *Issuer) findAudience(token *auth.Unverified) error {
	var claim string
	for _, claim = range audienceClaims {
		if _, present := token.Claims[claim]; present {
			break
		}
	}
	values, isList := token.Claims[claim].([]any)
	if !isList || claim != "aud" {
		values = []any{token.Claims[claim]}
	}
	var own []string
	for _, value := range values {
		text, isText := value.(string)
		if !isText {
			own = nil // the gateway rejects such a claim as a whole
			break
		}
		if text != "" && !i.isProvidersOwn(text) && !slices.Contains(own, text) {
			own = append(own, text)
		}
	}
	switch {
	case len(own) == 0:
		return errors.New("the token has no audience of your API. With Auth0, ask for the API's identifier as the " +
			"audience at the login. With Keycloak, add an audience mapper to the client. With others, add the claim aud")
	case len(own) > 1:
		return errors.New("the token is for several APIs. To name yours, " + useFlags)
	case !isPlainText(own[0]):
		return errors.New("the token's audience has braces or invisible characters, so it cannot be the default of a " +
			"variable. Give your API another identifier, or " + useFlags + " and correct audience in " + Name)
	}
	i.Audience = own[0]
	if claim != "aud" {
		i.note("The token has no aud, so its %s counts as the audience. Tokens of other clients get 401.", claim)
	}
	return nil
}

func (i *Issuer) note(format string, args ...any) {
	i.notes = append(i.notes, fmt.Sprintf(format, args...))
}

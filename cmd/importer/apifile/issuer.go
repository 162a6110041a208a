package apifile

import (
	"errors"
	"fmt"
	"maps"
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
	TierClaim     string // may be empty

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
	return &Issuer{URL: issuer, Audience: audience, TenantClaim: organizationClaim, notes: notes}, nil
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

// findAudience takes the only audience that is not the provider's. Like the gateway, it takes the client of a token
// without aud.
func (i *Issuer) findAudience(token *auth.Unverified) error {
	var claim string
	for _, claim = range []string{"aud", "client_id", "azp"} {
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
		if text != "" && !providersAudience.MatchString(text) && !slices.Contains(own, text) {
			own = append(own, text)
		}
	}
	switch {
	case len(own) == 0:
		return errors.New("the token has no audience of your API. With Auth0, ask for the API's identifier as the " +
			"audience at the login. With Keycloak, add an audience mapper to the client")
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

// These are the usual names of custom claims.
var (
	tenantWords = []string{"org_id", "organization_id", "tenant_id", "tenant"}
	tierWords   = []string{"tier", "plan"}
)

// findTenant prefers the claims of Auth0, Keycloak, Clerk and Entra ID, in this order.
func (i *Issuer) findTenant(token *auth.Unverified) {
	known := []string{organizationClaim, "organization", "o.id", "tid"}
	found := customClaims(token, tenantWords...)
	known = slices.DeleteFunc(known, func(claim string) bool { return !token.Has(claim) })
	if len(known) > 0 {
		i.TenantClaim = known[0]
		others := slices.DeleteFunc(found, func(claim string) bool { return slices.Contains(known, claim) })
		if others = append(known[1:], others...); len(others) > 0 {
			i.note("If your customers are not told apart by %s, set tenant_claim to another claim of the token: %s",
				i.TenantClaim, strings.Join(others, " "))
		}
		return
	}
	switch {
	case len(found) == 1:
		i.TenantClaim = found[0]
	case len(found) > 1:
		i.TenantClaim = "sub"
		i.note("Several claims could name the tenant, so EACH USER IS A TENANT with a quota of their own. Set "+
			"tenant_claim to the right one of: %s", strings.Join(found, " "))
	case token.OfMachine() || !token.Has("sub"):
		i.TenantClaim = organizationClaim
		i.note("This is a machine's token without an organization, so it gets 403 until you run: " +
			"sluice tenant set TENANT --add-client CLIENT")
	default:
		i.TenantClaim = "sub"
		i.note("The token names no organization, so EACH USER IS A TENANT with a quota of their own. If your " +
			"customers are organizations, log in through one, and run init again with that token and --force.")
	}
}

const noTier = "All tenants have the tier standard. To change that, set tier_claim, or run: " +
	"sluice tenant set TENANT --tier premium"

func (i *Issuer) findTier(token *auth.Unverified) {
	found := customClaims(token, tierWords...)
	found = slices.DeleteFunc(found, func(claim string) bool { return token.Tier(claim) == "" })
	if len(found) != 1 {
		i.note(noTier)
		return
	}
	i.TierClaim = found[0]
	if !slices.Contains([]string{"standard", "premium", "enterprise"}, token.Tier(i.TierClaim)) {
		i.note("The token's tier is none of standard, premium and enterprise, so it counts as standard. Give the " +
			"tiers your own names.")
	}
}

// noteCognitoAttributes names the custom attributes that could be the tenant or the tier, but are not safe to take.
func (i *Issuer) noteCognitoAttributes(token *auth.Unverified) {
	for _, word := range slices.Concat(tenantWords, tierWords) {
		if claim := "custom:" + word; token.Has(claim) {
			i.note("The claim %s is not used, because Cognito lets users edit their attributes by default. Use it only "+
				"if no app client may write it.", claim)
		}
	}
}

func (i *Issuer) note(format string, args ...any) {
	i.notes = append(i.notes, fmt.Sprintf(format, args...))
}

var (
	// namespace matches the URL with which Auth0 lets the name of a custom claim begin.
	namespace = regexp.MustCompile(`^https?://[\w.:/-]+/`)
	// editedByUser matches the names of Auth0, Supabase and Clerk for data that users can change themselves.
	editedByUser = regexp.MustCompile(`(?i)(user|unsafe)[_-]?meta`)
)

// customClaims returns the names of the token's claims that are called like one of the words: plain or after a
// namespace, at the top or in app_metadata.
func customClaims(token *auth.Unverified, words ...string) (found []string) {
	for _, claim := range slices.Sorted(maps.Keys(token.Claims)) {
		if editedByUser.MatchString(claim) {
			continue
		}
		name := namespace.ReplaceAllString(claim, "")
		for _, word := range words {
			switch {
			case name == word && token.Has(claim):
				found = append(found, claim)
			case name == "app_metadata" && token.Has(claim+"."+word):
				found = append(found, claim+"."+word)
			}
		}
	}
	return found
}

package apifile

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"sluice/tenant/auth"
)

// This file finds the claims of the tenant and the tier.

// These are the usual names of custom claims.
var (
	tenantWords = []string{"org_id", "organization_id", "tenant_id", "tenant"}
	tierWords   = []string{"tier", "plan"}
)

// findTenant prefers the claims of Auth0, Keycloak and Clerk, in this order.
func (i *Issuer) findTenant(token *auth.Unverified) {
	known := []string{organizationClaim, "organization", "o.id"}
	// Entra ID has an issuer for each directory, so all tokens of that issuer have the same tid.
	directory, _ := token.Claims["tid"].(string)
	ofDirectory := directory != "" && strings.Contains(i.URL+"/", "/"+directory+"/")
	if !ofDirectory {
		known = append(known, "tid")
	}
	known = slices.DeleteFunc(known, func(claim string) bool { return !token.Has(claim) })
	custom := customClaims(token, tenantWords...)
	switch {
	case len(known) > 0:
		i.TenantClaim = known[0]
	case len(custom) == 1:
		i.TenantClaim = custom[0]
	case len(custom) == 0 && (token.OfMachine() || !token.Has("sub")):
		i.TenantClaim = organizationClaim
		i.note("This is a machine's token without an organization, so it gets 403 until you run: " +
			"sluice tenant set TENANT --add-client CLIENT")
	default:
		i.TenantClaim = "sub"
		cure := " If your customers are organizations, log in through one, and run init again with that token and --force."
		if ofDirectory { // each token of that issuer would give the same result
			cure = ""
		}
		i.note("No claim is sure to name an organization, so EACH USER IS A TENANT with a quota of their own.%s", cure)
		i.note(`So ADMIN_ORG is the sub of one person. ` +
			`For more staff, give the admin routes allow: 'tenant in ["SUB", "SUB"]'`)
	}

	others := slices.Concat(known, custom, tenantLikeClaims(token))
	others = slices.DeleteFunc(others, func(claim string) bool {
		return claim == i.TenantClaim || isCognitoAttribute(claim) || token.CheckForm(claim) != nil
	})
	slices.Sort(others)
	if len(others) > 0 {
		i.note("If your customers are not told apart by %s, set tenant_claim to a claim that users cannot edit. The "+
			"token has: %s", i.TenantClaim, strings.Join(slices.Compact(others), " "))
	}
	// The issuer of External ID has the directory in its host, too, and admits no others.
	if ofDirectory && entraIssuer.MatchString(i.URL) && !strings.Contains(i.URL, ".ciamlogin.com/") {
		ofAll := strings.Replace(i.URL, "/"+directory, "/{tenantid}", 1)
		i.note("Tokens of other directories get 401. To make every organization's directory a tenant, set "+
			"tenant_claim to tid, and the variable ISSUER to %s", ofAll)
	}
}

// tenantLike is the expression for the names that a tenant's claim may have, in any spelling.
const tenantLike = `(tenant|org|organi[sz]ation|company|customer|account|workspace|team|resourceowner)s?` +
	`[_:.-]?(id|uuid|guid|key|code|slug|name)?s?$`

var (
	tenantLikeClaim = regexp.MustCompile(`(?i)^hd$|` + tenantLike)
	// The name of an object's member may be a value of the token, so all of it must match.
	tenantLikeMember = regexp.MustCompile(`(?i)^` + tenantLike)
)

// tenantLikeClaims returns the claims that could be the tenant, at the top or in an object.
func tenantLikeClaims(token *auth.Unverified) (found []string) {
	for claim, value := range token.Claims {
		if editedByUser.MatchString(claim) || !isPlainText(claim) {
			continue
		}
		matches := tenantLikeClaim.MatchString(claim)
		if matches && value != nil {
			found = append(found, claim)
		}
		members, _ := value.(map[string]any)
		for name := range members {
			if tenantLikeMember.MatchString(name) || (matches && name == "id") {
				found = append(found, claim+"."+name)
			}
		}
	}
	return found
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
		i.note("The token's tier is none of standard, premium and enterprise, so it counts as standard. Add your " +
			"own tiers to tiers.")
	}
}

func isCognitoAttribute(claim string) bool { return strings.HasPrefix(claim, "custom:") }

// noteCognitoAttributes names the custom attributes that could be the tenant or the tier, but are not safe to take.
func (i *Issuer) noteCognitoAttributes(token *auth.Unverified) {
	for _, claim := range slices.Sorted(maps.Keys(token.Claims)) {
		isTier := slices.Contains(tierWords, strings.TrimPrefix(claim, "custom:"))
		if isCognitoAttribute(claim) && isPlainText(claim) && (isTier || tenantLikeClaim.MatchString(claim)) {
			i.note("The claim %s is not used, because Cognito lets users edit their attributes by default. Use it only "+
				"if no app client may write it.", claim)
		}
	}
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

package auth

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// lookupClaim finds a claim by its literal name, or else by its name as a dotted path. Auth0 names custom
// claims by URLs, whose dots are not separators. So at each level the longest matching member name is tried
// first: "https://acme.example/app.org.id" finds {"https://acme.example/app": {"org": {"id": …}}}. A null
// counts as absent. * stands for the only member of an object: organization.*.id is the id in Keycloak's
// {"organization": {"acme": {"id": …}}}.
func lookupClaim(claims map[string]any, name string) (any, bool) {
	if value, found := claims[name]; found {
		return value, value != nil
	}
	if path, ok := strings.CutPrefix(name, "*."); ok && len(claims) == 1 {
		for _, only := range claims {
			inner, _ := only.(map[string]any)
			return lookupClaim(inner, path)
		}
	}
	for dot := strings.LastIndexByte(name, '.'); dot > 0; dot = strings.LastIndexByte(name[:dot], '.') {
		if inner, ok := claims[name[:dot]].(map[string]any); ok {
			if value, found := lookupClaim(inner, name[dot+1:]); found {
				return value, true
			}
		}
	}
	return nil, false
}

// claimName returns a claim that names something: a text, or a whole number such as the id of a database's row. Numbers
// above 2^53 may have been rounded when the token was decoded, so they are no names.
func claimName(value any) (name string, ok bool) {
	if number, is := value.(float64); is && number == math.Trunc(number) && number >= 0 && number < 1<<53 {
		return strconv.FormatInt(int64(number), 10), true
	}
	name, ok = value.(string)
	return name, ok
}

// tenantClaim returns the tenant that a token names, or "" when the claim is absent. The claim is a name, a
// list of one name, or an object with one member whose name is the tenant. Keycloak writes the organizations of
// a user in the last two forms, without and with their attributes.
func tenantClaim(claims map[string]any, name string) (string, *Error) {
	value, found := lookupClaim(claims, name)
	if !found {
		return "", nil
	}
	var names []string
	switch v := value.(type) {
	case string, float64:
		text, ok := claimName(v)
		if !ok {
			return "", malformed("The claim %q is neither text nor a whole number below 2^53", name)
		}
		names = []string{text}
	case []any:
		for _, element := range v {
			text, ok := claimName(element)
			if !ok {
				return "", malformed("The claim %q holds something that is neither text nor a whole number", name)
			}
			names = append(names, text)
		}
	case map[string]any:
		for member, about := range v {
			if _, ok := about.(map[string]any); !ok {
				return "", malformed("The claim %q is an object that names no tenant", name)
			}
			names = append(names, member)
		}
	default:
		return "", malformed("The claim %q is not text", name)
	}
	switch {
	case len(names) == 0:
		return "", nil
	case len(names) > 1:
		return "", malformed("The claim %q names several tenants: the client has to ask for a token of one", name)
	case !ValidTenant(names[0]):
		return "", malformed("The claim %q is not 1 to %d visible characters without quotes and separators",
			name, maxTenant)
	}
	return names[0], nil
}

// tierClaim returns the tier that a token names. An invalid name counts as none, like that of a tier that is
// not configured.
func tierClaim(claims map[string]any, name string) string {
	if name == "" {
		return ""
	}
	value, _ := lookupClaim(claims, name)
	if list, ok := value.([]any); ok && len(list) == 1 { // Keycloak writes attributes as lists
		value = list[0]
	}
	if text, ok := claimName(value); ok && validWord(text, maxTier) {
		return text
	}
	return ""
}

// tenantNameClaim returns the name of the token's organization, as Auth0 writes it, if that is the tenant.
func tenantNameClaim(claims map[string]any, tenant string) string {
	id, _ := claimName(claims["org_id"])
	name, _ := claims["org_name"].(string)
	if tenant == "" || id != tenant || !printable(name, maxTenantName) {
		return ""
	}
	return name
}

// ageOf returns the age of a token that is verified at the time now. An iat in the future does not count, or that
// token would overrule all that come after it.
func ageOf(claims map[string]any, now time.Time) Age {
	age := Age{IssuedSec: now.Unix(), VerifiedNS: now.UnixNano()}
	if issued, ok := claims["iat"].(float64); ok {
		age.IssuedSec = min(age.IssuedSec, int64(issued))
	}
	return age
}

// subjectClaim returns sub.
func subjectClaim(claims map[string]any) (string, *Error) {
	value, found := lookupClaim(claims, "sub")
	if !found {
		return "", nil
	}
	text, ok := value.(string)
	if !ok {
		return "", malformed("The claim %q is not text", "sub")
	}
	if !printable(text, maxSubject) {
		return "", malformed("The claim %q is not 1 to %d printable bytes", "sub", maxSubject)
	}
	return text, nil
}

// permissionsOf returns the permissions in all of the claims. It ignores invalid entries, which grant nothing.
// A claim is a list of texts; one text with permissions separated by spaces, like the scope claim of RFC 9068
// §2.2.3; or an object whose member names are the permissions, like the roles of Zitadel.
func permissionsOf(claims map[string]any, names []string) []string {
	var permissions []string
	add := func(text string) {
		if printable(text, maxPermission) && !slices.Contains(permissions, text) {
			permissions = append(permissions, text)
		}
	}
	for _, name := range names {
		value, _ := lookupClaim(claims, name)
		switch v := value.(type) {
		case string:
			for text := range strings.FieldsSeq(v) {
				add(text)
			}
		case []any:
			for _, element := range v {
				if text, ok := element.(string); ok {
					add(text)
				}
			}
		case map[string]any:
			for _, text := range slices.Sorted(maps.Keys(v)) {
				if _, ok := v[text].(map[string]any); ok {
					add(text)
				}
			}
		}
	}
	return permissions
}

// claimTexts returns the texts of the claims with these names, or nil if the token has none of them.
func claimTexts(claims map[string]any, names []string) (texts map[string]string) {
	for _, name := range names {
		value, _ := lookupClaim(claims, name)
		if text := claimText(value); text != "" {
			if texts == nil {
				texts = make(map[string]string)
			}
			texts[name] = text
		}
	}
	return texts
}

// claimText returns a text, number or boolean as text, and a list of them with commas. Objects have no text.
func claimText(value any) string {
	switch v := value.(type) {
	case string:
		return v
	case bool:
		return strconv.FormatBool(v)
	case float64:
		return strconv.FormatFloat(v, 'f', -1, 64)
	case []any:
		var texts []string
		for _, element := range v {
			if text := claimText(element); text != "" {
				texts = append(texts, text)
			}
		}
		return strings.Join(texts, ",")
	}
	return ""
}

// printable reports whether s has 1 to limit bytes, and no character that could end a header or a log line. It may
// contain inner spaces, as names of roles do, unlike the entries of a scope.
func printable(s string, limit int) bool {
	return s != "" && len(s) <= limit && utf8.ValidString(s) && strings.TrimSpace(s) == s &&
		!strings.ContainsFunc(s, func(r rune) bool { return !unicode.IsGraphic(r) })
}

// maxDate is the end of the year 9999. Some code overflows with later dates.
const maxDate = 253402300799

// checkDates refuses dates that are not numbers or out of range. The validator compares them with the current
// time.
func checkDates(claims map[string]any) *Error {
	for _, name := range [...]string{"exp", "nbf", "iat"} {
		value, present := claims[name]
		if !present {
			continue
		}
		seconds, ok := value.(float64)
		if !ok || seconds < 0 || seconds > maxDate {
			return malformed("The claim %q is not a date", name)
		}
	}
	return nil
}

func malformed(format string, args ...any) *Error {
	return &Error{Code: CodeInvalidToken, Description: fmt.Sprintf(format, args...), Reason: ReasonMalformed}
}

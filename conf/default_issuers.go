package conf

import "strings"

// DefaultIssuers returns advice for each issuer, of tokens or of a login, that comes from the default of a variable.
// Such a default is usually the issuer of development.
func (d *Document) DefaultIssuers() (advice Problems) {
	for path, source := range d.replaced {
		authenticates := strings.HasPrefix(path, "auth.") || strings.HasPrefix(path, "admin.oidc.")
		if authenticates && strings.HasSuffix(path, ".issuer") {
			advice = append(advice, d.Advice(path,
				source+" is missing or empty, so the gateway trusts the default issuer, which may be that of development",
				"set "+source+" to the issuer of production"))
		}
	}
	advice.Sort()
	return advice
}

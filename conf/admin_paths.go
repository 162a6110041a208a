package conf

// sluice init writes these texts, and sluice explain names a route with them.
const (
	// IsAdminPath is the part of an allow rule that finds the segment admin. Of the ways to say that in CEL, it costs
	// the least.
	IsAdminPath = `request.path.matches("(?i)/admin(/|$)")`

	// StaffAllow and StaffRequire are the settings of a route for the operator's own staff. Without the variable, the
	// rule is false for every tenant, and an error for a caller who has none.
	StaffAllow   = `allow: 'tenant == "${ADMIN_ORG:-}"'`
	StaffRequire = "require: [platform:admin]"
)

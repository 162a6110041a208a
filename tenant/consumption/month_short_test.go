//go:build !drills

package consumption

// The size of the simulation. October 25 has 25 hours.
const (
	firstDay         = 24
	simulatedDays    = 3
	simulatedTenants = 4
	requestsPerStep  = 20
	stepMinutes      = 60
	keepHoursDays    = 1
)

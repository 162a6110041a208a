//go:build drills

package consumption

// The size of the simulation: all of October, which has a day of 25 hours.
const (
	firstDay         = 1
	simulatedDays    = 31
	simulatedTenants = 1000
	requestsPerStep  = 2000
	stepMinutes      = 30
	keepHoursDays    = 10
)

package humanize

import (
	"fmt"
	"time"
)

// About returns an estimate of a time in words, such as "about 3 hours".
func About(d time.Duration) string {
	const day = 24 * time.Hour
	switch {
	case d < time.Minute:
		return "less than a minute"
	case d < 90*time.Second:
		return "about a minute"
	case d < 2*time.Hour:
		return fmt.Sprintf("about %d minutes", d.Round(time.Minute)/time.Minute)
	case d < 2*day:
		return fmt.Sprintf("about %d hours", d.Round(time.Hour)/time.Hour)
	}
	return fmt.Sprintf("about %d days", d.Round(day)/day)
}

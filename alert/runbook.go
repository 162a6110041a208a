package alert

import (
	"fmt"
	"regexp"
	"strings"
)

// manual is the page that explains each kind and what to do about it.
const manual = "docs/alerts.md#"

// Runbook returns the section of the manual about the alert.
func (a *Alert) Runbook() string {
	if quantiles[a.Kind] > 0 {
		return manual + "p50-p90-p95-p99"
	}
	return manual + a.Kind
}

// Command returns the command that helps to find the cause, or "".
func (a *Alert) Command() string {
	of := ""
	for _, label := range []string{"tenant", "route"} {
		if v := a.Labels[label]; v != "" && v != noRoute {
			of += " --" + label + " " + shellQuoted(v)
		}
	}
	logs := "sluice logs --since 15m" + of
	if path := pathOf(a.Labels["operation"]); path != "" {
		logs += " --grep " + shellQuoted(regexp.QuoteMeta(path))
	}
	switch a.Kind {
	case ErrorRate, ErrorRise:
		return logs + " --status 5xx"
	case P50, P90, P95, P99:
		return fmt.Sprintf("%s --slower-than %dms", logs, int(a.Value*800)) // includes requests that are nearly as slow
	case LatencyRise:
		return fmt.Sprintf("%s --slower-than %dms", logs, int(a.Value*usualLevel(a.Kind, a.Usual)*800))
	case Traffic:
		return "sluice top --window 5m"
	case AuthFailures, AuthRise:
		return logs + " --status 401"
	case LimitViolations, Budget:
		if t := a.Labels["tenant"]; t != "" && t != noRoute {
			return "sluice tenant usage " + argument(t)
		}
		return logs + " --status 429"
	case ClientErrors:
		return logs + " --status 4xx"
	case UpstreamDown:
		return logs + " --status '>=502'"
	case NodeLost, RedisDown, LimitsAlone:
		return "sluice cluster status"
	case StoreDown, ConfigRefused, LogsDropped, Memory, ACME:
		return "sluice status"
	case DomainGivenUp:
		return "sluice tenant domain list --status given_up"
	case Certificate:
		return "sluice check"
	case Attacks:
		return "sluice logs security --since 15m"
	case Bans:
		return "sluice ban list --source detector"
	case CredentialBanned:
		return "sluice ban lift --last 15m"
	case Bypass:
		return "sluice bypass list"
	case Disk:
		return "df -h " + argument(a.Labels["path"])
	case OpenFiles:
		return "sluice top --window 5m"
	}
	return ""
}

// noRoute is the label of requests that no route matched. It cannot be used as a filter.
const noRoute = "none"

var shellSafe = regexp.MustCompile(`^[A-Za-z0-9_./:@%+=,-]+$`)

// shellQuoted quotes text, which may come from a customer, as one word for a shell.
func shellQuoted(text string) string {
	if shellSafe.MatchString(text) {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}

// argument quotes text so that it is not taken as a flag.
func argument(text string) string {
	if strings.HasPrefix(text, "-") {
		return "-- " + shellQuoted(text)
	}
	return shellQuoted(text)
}

// pathOf returns the fixed beginning of the path of an operation such as GET /items/{id}.
func pathOf(operation string) string {
	_, path, _ := strings.Cut(operation, " ")
	path, _, _ = strings.Cut(path, "{")
	return path
}

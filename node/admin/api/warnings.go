package api

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
)

// maxWarnings limits the warning headers of one response, because a call may concern many tenants.
const maxWarnings = 10

// Warn adds each text, which must be ASCII, to the response as a [WarningHeader]. Self-service responses get none.
func (c *Call) Warn(texts ...string) {
	h := c.W.Header()
	for _, text := range texts {
		switch n := len(h[WarningHeader]); {
		case c.Customer != nil, slices.Contains(h[WarningHeader], text):
		case n < maxWarnings:
			h.Add(WarningHeader, text)
		case n == maxWarnings:
			h.Add(WarningHeader, "There are more warnings.")
		}
	}
}

// maxListed is how many ids one warning has.
const maxListed = 100

// Listed returns ids for a warning.
func Listed(ids []string) string {
	if len(ids) <= maxListed {
		return strings.Join(ids, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(ids[:maxListed], ", "), len(ids)-maxListed)
}

// ASCIIOnly escapes the characters that a header cannot have.
func ASCIIOnly(text string) string {
	quoted := strconv.QuoteToASCII(text)
	return strings.ReplaceAll(quoted[1:len(quoted)-1], `\"`, `"`)
}

// Headers of a response that have sentences for the operator.
const (
	// NoticeHeader says that a change named a tenant id that the gateway had not seen before.
	NoticeHeader = "X-Sluice-Notice"
	// WarningHeader says that the call may not have done what its caller meant. It may be repeated.
	WarningHeader = "X-Sluice-Warning"
)

// noteNewTenant sets [NoticeHeader] if a successful change named a tenant id that the gateway had not seen before.
func (c *Call) noteNewTenant(status int) {
	if c.NewTenant != "" && c.Mutates() && status < http.StatusMultipleChoices {
		c.W.Header().Set(NoticeHeader, fmt.Sprintf("No tenant had the id %+q: it is taken as a new one.", c.NewTenant))
	}
}

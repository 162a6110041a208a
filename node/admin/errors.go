package admin

import (
	"errors"
	"fmt"
	"net/http"
	"strings"

	"sluice/internal/problem"
)

// Fault is one error in a request.
type Fault = problem.Fault

// APIError is an error that is sent to the caller as it is. Handlers return it. Any other error is logged and
// returned as 500.
type APIError struct {
	Status int
	Word   string // last part of the problem type's URL
	Title  string // the same for every problem of the type
	Detail string
	Faults []Fault
}

func (e *APIError) Error() string {
	text := e.Word
	if e.Detail != "" {
		text += ": " + e.Detail
	}
	for _, f := range e.Faults {
		text += fmt.Sprintf("; %s%s %s", f.Pointer, f.Parameter, f.Detail)
	}
	return text
}

// errorsOf returns a function that makes errors of one type, which differ in their detail.
func errorsOf(status int, word, title string) func(detail string) *APIError {
	return func(detail string) *APIError {
		return &APIError{Status: status, Word: word, Title: title, Detail: detail}
	}
}

// The types of errors.
var (
	malformed        = errorsOf(http.StatusBadRequest, "bad-request", "Malformed request")
	unauthenticated  = errorsOf(http.StatusUnauthorized, "unauthenticated", "Authentication required")
	roleMissing      = errorsOf(http.StatusForbidden, "forbidden", "Role missing")
	notPermitted     = errorsOf(http.StatusForbidden, "forbidden", "Permission missing")
	crossOrigin      = errorsOf(http.StatusForbidden, "cross-origin", "Another site's page")
	absent           = errorsOf(http.StatusNotFound, "not-found", "Not found")
	wrongMethod      = errorsOf(http.StatusMethodNotAllowed, "method-not-allowed", "Method not allowed")
	conflict         = errorsOf(http.StatusConflict, "conflict", "Not possible now") // the current state forbids it
	tooMany          = errorsOf(http.StatusConflict, "too-many", "Too many")
	pageGone         = errorsOf(http.StatusGone, "gone", "Page is gone")
	changedMeanwhile = errorsOf(http.StatusPreconditionFailed, "changed-meanwhile", "Changed meanwhile")
	tooLarge         = errorsOf(http.StatusRequestEntityTooLarge, "body-too-large", "Request body too large")
	unknownHost      = errorsOf(http.StatusMisdirectedRequest, "misdirected", "Unknown host")
	tlsRequired      = errorsOf(http.StatusMisdirectedRequest, "misdirected", "TLS required")
	unconditional    = errorsOf(http.StatusPreconditionRequired, "precondition-required", "Precondition required")
	tooManyFailures  = errorsOf(http.StatusTooManyRequests, "too-many-failures", "Too many failed logins")
	internalError    = errorsOf(http.StatusInternalServerError, "internal", "Internal error")
	unavailable      = errorsOf(http.StatusServiceUnavailable, "unavailable", "Not available now") // a dependency is down
)

// asManyAsAllowed is the error for a customer who may add no further object of a kind.
func asManyAsAllowed(kind string) *APIError {
	return tooMany("You have as many " + kind + "s as you may have. Remove one first.")
}

// notFound is the error for an object that does not exist.
func notFound(kind, id string) *APIError { return absent(fmt.Sprintf("There is no %s %q.", kind, id)) }

// invalid is the error for an invalid request, with its faults.
func invalid(faults ...Fault) *APIError {
	return &APIError{
		Status: http.StatusUnprocessableEntity, Word: "invalid", Title: "Invalid request",
		Detail: "The request is well-formed but not valid; errors has the details.", Faults: boundedFaults(faults),
	}
}

// badParameter and badMember are invalid for one fault: in a parameter, or in the body.
func badParameter(name, detail string) *APIError {
	return invalid(Fault{Parameter: name, Detail: detail})
}
func badMember(pointer, detail string) *APIError {
	return invalid(Fault{Pointer: pointer, Detail: detail})
}

// hasStatus reports whether err is an *APIError with this status.
func hasStatus(err error, status int) bool {
	refused, ok := errors.AsType[*APIError](err)
	return ok && refused.Status == status
}

// write responds to a request with the error. requestID is empty for one that has not become a call.
func (e *APIError) write(w http.ResponseWriter, r *http.Request, requestID string) {
	switch e.Status {
	case http.StatusUnauthorized:
		w.Header().Set("WWW-Authenticate", `Bearer realm="sluice admin"`)
	case http.StatusServiceUnavailable:
		w.Header().Set("Retry-After", "5")
	}
	p := problem.Problem{
		Type: problem.DocsURL + e.Word, Title: e.Title, Status: e.Status, Detail: e.Detail,
		RequestID: requestID, Faults: e.Faults,
	}
	p.Write(w, r.Method == http.MethodHead)
}

// writeError responds with the error, and returns the status.
func (c *call) writeError(err error) int {
	refusal, ok := errors.AsType[*APIError](err)
	if !ok {
		c.s.deps.Log.Error("admin call failed", "call", c.pattern, "error", err, "request_id", c.id)
		refusal = internalError("The gateway failed on this request; it was logged.")
	}
	if warnings := c.w.Header()[WarningHeader]; refusal.Status == http.StatusNotFound && len(warnings) > 0 {
		refusal = absent(refusal.Detail + " " + strings.Join(warnings, " "))
	}
	refusal.write(c.w, c.r, c.id)
	return refusal.Status
}

// asSentence returns an error's text as a sentence.
func asSentence(err error) string {
	text := err.Error()
	return strings.ToUpper(text[:1]) + text[1:] + "."
}

package api

import (
	"errors"
	"fmt"
	"net/http"
	"strings"

	"sluice/internal/problem"
)

// Fault is one validation error in a request. It names the wrong parameter, or the wrong member of the body.
type Fault = problem.Fault

// Error is an error that is sent to the caller as it is. Handlers return it. Any other error is logged and
// returned as 500.
type Error struct {
	Status int
	Word   string // last part of the problem type's URL
	Title  string // the same for every problem of the type
	Detail string
	Faults []Fault
}

func (e *Error) Error() string {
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
func errorsOf(status int, word, title string) func(detail string) *Error {
	return func(detail string) *Error {
		return &Error{Status: status, Word: word, Title: title, Detail: detail}
	}
}

// The types of errors.
var (
	malformed        = errorsOf(http.StatusBadRequest, "bad-request", "Malformed request")
	Unauthenticated  = errorsOf(http.StatusUnauthorized, "unauthenticated", "Authentication required")
	RoleMissing      = errorsOf(http.StatusForbidden, "forbidden", "Role missing")
	NotPermitted     = errorsOf(http.StatusForbidden, "forbidden", "Permission missing")
	CrossOrigin      = errorsOf(http.StatusForbidden, "cross-origin", "Another site's page")
	Absent           = errorsOf(http.StatusNotFound, "not-found", "Not found")
	wrongMethod      = errorsOf(http.StatusMethodNotAllowed, "method-not-allowed", "Method not allowed")
	Conflict         = errorsOf(http.StatusConflict, "conflict", "Not possible now") // the current state forbids it
	alreadyDone      = errorsOf(http.StatusConflict, "conflict", "Already done")
	tooMany          = errorsOf(http.StatusConflict, "too-many", "Too many")
	PageGone         = errorsOf(http.StatusGone, "gone", "Page is gone")
	changedMeanwhile = errorsOf(http.StatusPreconditionFailed, "changed-meanwhile", "Changed meanwhile")
	Exists           = errorsOf(http.StatusPreconditionFailed, "changed-meanwhile", "Exists already") // for If-None-Match
	tooLarge         = errorsOf(http.StatusRequestEntityTooLarge, "body-too-large", "Request body too large")
	UnknownHost      = errorsOf(http.StatusMisdirectedRequest, "misdirected", "Unknown host")
	TLSRequired      = errorsOf(http.StatusMisdirectedRequest, "misdirected", "TLS required")
	unconditional    = errorsOf(http.StatusPreconditionRequired, "precondition-required", "Precondition required")
	TooManyFailures  = errorsOf(http.StatusTooManyRequests, "too-many-failures", "Too many failed logins")
	internalError    = errorsOf(http.StatusInternalServerError, "internal", "Internal error")
	Unavailable      = errorsOf(http.StatusServiceUnavailable, "unavailable", "Not available now")
)

// AsManyAsAllowed is the error for a customer who may add no further object of a kind.
func AsManyAsAllowed(kind string) *Error {
	return tooMany("You have as many " + kind + "s as you may have. Remove one first.")
}

// NotFound is the error for an object that does not exist.
func NotFound(kind, id string) *Error { return Absent(fmt.Sprintf("There is no %s %q.", kind, id)) }

// Invalid is the error for an invalid request, with its faults.
func Invalid(faults ...Fault) *Error {
	return &Error{
		Status: http.StatusUnprocessableEntity, Word: "invalid", Title: "Invalid request",
		Detail: "The request is well-formed but not valid; errors has the details.", Faults: boundedFaults(faults),
	}
}

// BadParameter and BadMember return [Invalid] with a single fault, in a parameter or in the body respectively.
func BadParameter(name, detail string) *Error {
	return Invalid(Fault{Parameter: name, Detail: detail})
}

func BadMember(pointer, detail string) *Error {
	return Invalid(Fault{Pointer: pointer, Detail: detail})
}

// HasStatus reports whether err is an *Error with this status.
func HasStatus(err error, status int) bool {
	refused, ok := errors.AsType[*Error](err)
	return ok && refused.Status == status
}

// Write responds to a request with the error. requestID is empty if the request was rejected before it reached a route.
func (e *Error) Write(w http.ResponseWriter, r *http.Request, requestID string) {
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

// WriteError responds with the error.
func (c *Call) WriteError(err error) {
	refusal, ok := errors.AsType[*Error](err)
	if !ok {
		c.env.Log.Error("admin call failed", "call", c.Pattern, "error", err, "request_id", c.RequestID)
		refusal = internalError("The gateway failed on this request; it was logged.")
	}
	if warnings := c.W.Header()[WarningHeader]; refusal.Status == http.StatusNotFound && len(warnings) > 0 {
		refusal = Absent(refusal.Detail + " " + strings.Join(warnings, " "))
	}
	refusal.Write(c.W, c.R, c.RequestID)
	c.status = refusal.Status
}

// AsSentence returns an error's text as a sentence.
func AsSentence(err error) string {
	text := err.Error()
	return strings.ToUpper(text[:1]) + text[1:] + "."
}

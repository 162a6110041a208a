package admin

import (
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"sluice/internal/problem"
)

// Fault is one error in a request.
type Fault = problem.Fault

// APIError is an error that is sent to the caller as it is. Handlers return it. Any other error is logged and
// answered with 500.
type APIError struct {
	Status     int
	Word       string // last part of the problem type's URL
	Title      string // the same for every problem of the type
	Detail     string
	Faults     []Fault
	RetryAfter time.Duration

	challenge string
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

// notFound is the error for an object that does not exist.
func notFound(kind, id string) *APIError {
	return &APIError{Status: http.StatusNotFound, Word: "not-found", Title: "Not found", Detail: fmt.Sprintf("There is no %s %q.", kind, id)}
}

// conflict is the error for a call that the current state does not allow.
func conflict(detail string) *APIError {
	return &APIError{Status: http.StatusConflict, Word: "conflict", Title: "Not possible now", Detail: detail}
}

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

// unavailable is the error for a dependency that is down.
func unavailable(detail string) *APIError {
	return &APIError{Status: http.StatusServiceUnavailable, Word: "unavailable", Title: "Not available now", Detail: detail, RetryAfter: 5 * time.Second}
}

// hasStatus reports whether err is an *APIError with this status.
func hasStatus(err error, status int) bool {
	refused, ok := errors.AsType[*APIError](err)
	return ok && refused.Status == status
}

// refuse answers a request that has not become a call.
func refuse(w http.ResponseWriter, r *http.Request, status int, word, title, detail string) {
	p := problem.Problem{Type: problem.DocsURL + word, Title: title, Status: status, Detail: detail}
	p.Write(w, r.Method == http.MethodHead)
}

// writeError answers with the error, and returns the status.
func (c *call) writeError(err error) int {
	apiErr, isAPIError := errors.AsType[*APIError](err)
	if !isAPIError {
		c.s.deps.Log.Error("admin call failed", "call", c.pattern, "error", err, "request_id", c.id)
		apiErr = &APIError{Status: http.StatusInternalServerError, Word: "internal", Title: "Internal error", Detail: "The gateway failed on this request; it was logged."}
	}
	h := c.w.Header()
	if apiErr.challenge != "" {
		h.Set("WWW-Authenticate", apiErr.challenge)
	}
	if apiErr.RetryAfter > 0 {
		h.Set("Retry-After", strconv.FormatInt(int64((apiErr.RetryAfter+time.Second-1)/time.Second), 10))
	}
	p := problem.Problem{
		Type: problem.DocsURL + apiErr.Word, Title: apiErr.Title, Status: apiErr.Status, Detail: apiErr.Detail,
		RequestID: c.id, Faults: apiErr.Faults,
	}
	p.Write(c.w, c.r.Method == http.MethodHead)
	return apiErr.Status
}

// asSentence returns an error's text as a sentence.
func asSentence(err error) string {
	text := err.Error()
	return strings.ToUpper(text[:1]) + text[1:] + "."
}

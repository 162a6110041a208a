package validate

import (
	"cmp"
	"errors"
	"mime"
	"net/http"
	"strings"

	"sluice/internal/memory"
	"sluice/internal/must"
	"sluice/internal/problem"
	"sluice/proxy/body"
	"sluice/proxy/reject"
	"sluice/proxy/rewrite"
	"sluice/proxy/wire/header"
	"sluice/telemetry"
	"sluice/waf/event"
	"sluice/waf/openapi"
)

// Events describes a request for the security log. The request's own goroutine calls it.
type Events interface {
	SecurityEvent(kind, action string, status int) event.Event
}

// Check is the validation of one request.
type Check struct {
	Accept   *Accept   // of the route; nil: anything
	Document *Document // of the service; nil: none
	MaxBody  int       // that is read, in bytes
	// TakesLarge says that the route's max_body is above MaxBody, so that larger bodies are meant to pass unvalidated.
	TakesLarge bool

	Request        *rewrite.Request
	Body           *body.Request
	ResponseHeader http.Header

	Events      Events
	SecurityLog *event.Log
	Metrics     *telemetry.Metrics

	// Operation is set by Run if the document mentions the request.
	Operation *telemetry.OperationMetrics
}

// Run checks the request's body against Accept, and all of the request against Document.
func (c *Check) Run() *reject.Rejection {
	head := c.Request.Head
	found, checks := c.findOperation()
	if checks && found.Operation == nil {
		if rej := c.undocumented(&found); rej != nil {
			return rej
		}
		checks = false
	}
	hasBody, media := body.Exists(head.HTTP), ""
	if hasBody {
		media = header.MediaType(head.HTTP.Header)
	}
	reads := hasBody && checks && found.Reads(media)
	content, unread, rej := c.readBody(media, reads)
	if rej != nil || !checks {
		return rej
	}
	r := openapi.Request{
		Query: c.Request.Query(), Host: head.HTTP.Host, Header: head.HTTP.Header,
		IsGatewayField: c.Request.Route().Writes, HasBody: hasBody, Media: media, Unread: unread,
	}
	if reads && !unread {
		r.Body = content
		if media == "multipart/form-data" {
			_, parameters, _ := mime.ParseMediaType(header.Single(head.Field("Content-Type")))
			r.Boundary = parameters["boundary"] // without one it is not a form
		}
	}
	faults := found.Check(&r)
	isInvalid := len(faults) > 0 && faults[0].Type != openapi.Undecided
	hasFiles := media == "multipart/form-data"
	if unread && c.Document.rejects && !c.TakesLarge && !hasFiles && !isInvalid { // padding would hide any fault
		return reject.BodyOver(telemetry.ValidatedBodySetting, int64(c.MaxBody))
	}
	return c.judgeFaults(faults, unread)
}

// findOperation finds the request in the document of its service, and names the operation in the record and the
// metrics. checks is false if requests are not checked, or if there is no document yet.
func (c *Check) findOperation() (found openapi.Found, checks bool) {
	rules := c.Document
	if rules == nil {
		return found, false
	}
	document := rules.Source.Document()
	if document == nil {
		return found, false
	}
	method, path := c.Request.Method(), c.Request.Path()
	found = document.Find(method, path)
	// Not every service knows the other readings, so none of them makes a path count as documented.
	if rules.checks && (found.Operation != nil || c.mayBeUndocumented()) {
		found = found.WithReadings(method, path, strippedPrefix(c.Request))
	}
	if found.Operation != nil {
		c.Request.Record.Operation = found.Operation.Name
		c.Operation = c.Metrics.Operation(c.Document.service, found.Operation.Name)
	}
	return found, rules.checks
}

// strippedPrefix returns the prefix that strip or a rewrite has removed from the client's path, or "".
func strippedPrefix(r *rewrite.Request) string {
	if prefix, ok := strings.CutSuffix(r.Head.Path, r.Path()); ok {
		return prefix
	}
	return ""
}

// readBody reads the body if the document describes it (reads) or the route limits its form, and checks
// that form. unread reports that the body is too large to be checked against the document.
func (c *Check) readBody(media string, reads bool) (content []byte, unread bool, rej *reject.Rejection) {
	a := c.Accept
	limitsForm := a.readsBody(media)
	if !reads && !limitsForm {
		return nil, false, nil
	}
	limit := c.MaxBody
	result, err := c.Body.ReadAll(limit)
	if err != nil {
		return nil, false, reject.UnreadBody(err)
	}
	content, err = c.Body.Content(limit)
	if err == memory.ErrShort {
		return nil, false, reject.Overload(err)
	}
	unread = result != body.Complete || err != nil
	switch {
	case !limitsForm:
		return content, unread, nil
	case unread:
		return nil, true, reject.BodyOver("waf.limits.body", int64(limit))
	}
	return content, false, a.checkBody(content)
}

// judgeFaults records the faults of a request, and rejects it if the document decides that it is invalid.
func (c *Check) judgeFaults(faults []openapi.Fault, unread bool) *reject.Rejection {
	undecided := unread
	if len(faults) > 0 {
		undecided = faults[0].Type == openapi.Undecided
	} else if unread {
		faults = []openapi.Fault{{In: "body", Type: "too_large", Detail: "is too large to be looked at"}}
	}
	if len(faults) == 0 {
		return nil
	}
	rejects := c.Document.rejects && !undecided // if undecided, the service decides, and the operator is told
	c.recordInvalid(faults, rejects)
	if !rejects {
		return nil
	}
	rej := &reject.Rejection{Code: reject.Invalid, Faults: make([]problem.Fault, len(faults))}
	rej.Cause = errors.New(placeOf(faults[0]) + " " + faults[0].Detail) // redaction hides what follows "password:"
	for i, f := range faults {
		if f.Type == openapi.Unsupported {
			rej.Code = reject.MediaType
		}
		rej.Faults[i] = problem.Fault{
			Detail: f.Detail, Pointer: f.Pointer, Parameter: f.Name, Type: f.Type,
			Location: string(must.JSON(append([]any{f.In}, f.Location...))),
		}
	}
	rej.FastAPI = c.Document.fastAPI && rej.Code == reject.Invalid
	return rej
}

// mayBeUndocumented reports whether the request may have a path or method that the document does not mention.
// WebSockets and CORS preflights always may, because documents do not describe them.
func (c *Check) mayBeUndocumented() bool {
	head := c.Request.Head
	isWebSocket := head.HTTP.Method == http.MethodGet && strings.EqualFold(head.Upgrade(), "websocket")
	return !c.Document.strict || head.HTTP.Method == http.MethodOptions || isWebSocket
}

var errUndocumented = errors.New(telemetry.Undocumented)

// undocumented handles a path or method that the document does not mention.
func (c *Check) undocumented(found *openapi.Found) *reject.Rejection {
	if c.mayBeUndocumented() {
		return nil
	}
	kind, rej := "path", reject.Because(reject.NoOperation, errUndocumented)
	if found.Allow != "" {
		kind, rej = "method", reject.Because(reject.MethodNotAllowed, errUndocumented)
	}
	fault := openapi.Fault{In: kind, Type: "undocumented", Detail: "is not in the service's document"}
	c.recordInvalid([]openapi.Fault{fault}, c.Document.rejects)
	if !c.Document.rejects {
		return nil
	}
	if found.Allow != "" {
		c.ResponseHeader.Set("Allow", found.Allow)
	}
	return rej
}

// recordInvalid records the faults in the metrics and the security log. Neither has values of the request.
func (c *Check) recordInvalid(faults []openapi.Fault, rejected bool) {
	action, status := "report", 0
	if rejected {
		action, status = "refuse", http.StatusUnprocessableEntity
	}
	operation := cmp.Or(c.Request.Record.Operation, "none")
	c.Metrics.Invalid(c.Document.service, operation, action)
	ev := c.Events.SecurityEvent(event.Validation, action, status)
	ev.Rule, ev.Target = faults[0].Type, placeOf(faults[0])
	ev.Reason = "not as the document says: " + operation
	ev.Count, ev.Limit = float64(len(faults)), 1
	c.SecurityLog.Write(&ev)
}

// placeOf names the invalid part of a request, such as "body #/price".
func placeOf(f openapi.Fault) string {
	return strings.TrimSpace(f.In + " " + cmp.Or(f.Pointer, f.Name))
}

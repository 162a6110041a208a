package mcp

import (
	"cmp"
	"encoding/json"
	"errors"
	"net/http"
	"strconv"

	"sluice/internal/must"
	"sluice/proxy/reject"
	"sluice/proxy/wire/header"
)

// Translate returns a rejection in the form in which the request's client can go on. The request need not have reached
// Admit. explanationURL may be empty.
func (x *Exchange) Translate(rej *reject.Rejection, explanationURL string) *reject.Rejection {
	out := *rej
	if rej.Challenge != "" {
		out.Challenge = x.guard.completeChallenge(x.withGrantedScopes(rej), x.Head)
		return &out // the client logs in, which it does only for the status
	}
	m, request := &x.message, x.Head.HTTP
	if f, ok := errors.AsType[*fault](rej.Cause); ok {
		out.Reply = &reject.Reply{Status: rej.Code.Status, JSON: m.errorReply(f.code, rej.Detail, nil)}
		// Before the stateless version, servers report these in a response like any other.
		isOfMethod := f.code == codeNoMethod || f.code == codeInvalidParams
		if isOfMethod && m.id != "" && !isStateless(request.Header) {
			out.Reply.Status = http.StatusOK
		}
		// Servers ignore a notification that they do not know, and some clients disconnect after an HTTP error.
		if f.code == codeNoMethod && m.id == "" && !x.guard.byStatus {
			out.Reply = &reject.Reply{Status: http.StatusAccepted}
		}
		return &out
	}
	if !x.checked && request.Method == http.MethodPost {
		x.readRejected()
	}
	if m.id == "" || x.guard.byStatus || rej.Code == reject.NoSession { // only 404 says that a session is gone
		return rej
	}
	text := explain(rej, x.Record.RequestID, explanationURL)
	about := &rejectionData{
		Reason: rej.Code.Word, Status: rej.Code.Status, RetryAfter: header.Seconds(rej.Retry),
		RequestID: x.Record.RequestID,
	}
	out.Reply = &reject.Reply{Status: http.StatusOK}
	if m.method == callTool {
		out.Reply.JSON = m.resultReply(text, about, isStateless(request.Header))
	} else {
		out.Reply.JSON = m.errorReply(rej.Code.Status, text, about)
	}
	return &out
}

// readRejected reads the message of a request that an earlier stage has rejected, if that has read the body.
func (x *Exchange) readRejected() {
	m := &x.message
	if m.read(x.Body.Bytes(), x.guard.extensions) != nil {
		*m = message{}
		return
	}
	if m.method.call && !m.method.extension {
		x.rule = x.guard.find(m.targets[0])
	}
	x.Record.Operation = x.operation()
}

// explain returns the text of a rejection for a model.
func explain(rej *reject.Rejection, requestID, explanationURL string) string {
	text := rej.Code.Title + ". " + cmp.Or(rej.Detail, rej.Code.Detail)
	if seconds := header.Seconds(rej.Retry); seconds > 0 {
		text += " Do not repeat the request for " + strconv.FormatInt(seconds, 10) + " s."
	}
	text += " Request id: " + requestID + "."
	if explanationURL != "" {
		text += " More at " + explanationURL
	}
	return text
}

// rejectionData is a rejection for programs.
type rejectionData struct {
	Reason     string `json:"reason"`
	Status     int    `json:"status"`
	RetryAfter int64  `json:"retry_after,omitempty"` // seconds
	RequestID  string `json:"request_id"`
}

// reply returns the response to the message with one more member.
func (m *message) reply(name string, member any) []byte {
	return must.JSON(map[string]any{"jsonrpc": "2.0", "id": json.RawMessage(cmp.Or(m.id, "null")), name: member})
}

// errorReply returns a JSON-RPC error. The code of a rejection is its HTTP status, far from the reserved codes.
func (m *message) errorReply(code int, text string, about *rejectionData) []byte {
	failure := map[string]any{"code": code, "message": text}
	if about != nil {
		failure["data"] = about
	}
	return m.reply("error", failure)
}

// resultReply returns the result of a tool that has failed, which clients show to the model.
func (m *message) resultReply(text string, about *rejectionData, stateless bool) []byte {
	result := map[string]any{
		"isError": true,
		"content": []map[string]string{{"type": "text", "text": text}},
		"_meta":   map[string]any{"sluice/rejection": about},
	}
	if stateless {
		result["resultType"] = "complete"
	}
	return m.reply("result", result)
}

package mcp

import (
	"bytes"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Limits of a message, in bytes.
const (
	defaultMaxBody = 4 << 20
	maxID          = 256
	maxName        = 256
	maxURI         = 8 << 10
)

// message is what the guard knows of a JSON-RPC message. It shares no memory with the body.
type message struct {
	id      string // of a request, as JSON; "": the message expects no response
	method  *method
	targets []target
	cancels string // the id in notifications/cancelled, as JSON; for an error response, see errorTo
}

// Error codes of JSON-RPC 2.0 §5.1, and that of MCP for a header that contradicts the body.
const (
	codeParse          = -32700
	codeInvalidRequest = -32600
	codeNoMethod       = -32601
	codeInvalidParams  = -32602
	codeHeaderMismatch = -32020
)

// fault says why a message is not understood. Its text has nothing of the message.
type fault struct {
	code int
	text string
}

func (f *fault) Error() string { return "mcp: " + f.text }

var envelope = []string{"jsonrpc", "id", "method", "params", "result", "error"}

// read reads a body. extensions has further methods. After a fault, the message may have an id.
func (m *message) read(body []byte, extensions map[string]*method) *fault {
	root, ok := parse(body)
	if !ok {
		return &fault{codeParse, "the body is not one JSON value in UTF-8"}
	}
	if root.isArray() {
		return &fault{codeInvalidRequest, "batches are not supported; send each message in a request of its own"}
	}
	var found [6]value
	if err := root.pick(envelope, found[:]); err != nil {
		return &fault{codeInvalidRequest, err.Error()}
	}
	version, id := found[0], found[1]
	name, params := found[2], found[3]
	hasResult, hasError := found[4] != nil, found[5] != nil
	switch {
	case string(version) != `"2.0"`:
		return &fault{codeInvalidRequest, `jsonrpc is not "2.0"`}
	case name == nil && params == nil && hasResult != hasError:
		m.method = clientResponse
		if hasError {
			m.cancels = errorTo(string(id))
		}
		return nil
	case hasResult || hasError || !name.begins('"'):
		return &fault{codeInvalidRequest, "the message is not exactly one of request, notification and response"}
	case id != nil && !isID(id):
		return &fault{codeInvalidRequest, "the id is neither an integer nor a string of up to 256 bytes"}
	}
	m.id = string(id)
	if f := m.findMethod(name, extensions); f != nil {
		return f
	}
	if err := m.readParams(params); err != nil {
		return &fault{codeInvalidParams, "params: " + err.Error()}
	}
	return nil
}

func isID(v value) bool {
	isInteger := len(v) > 0 && len(bytes.Trim(v, "-0123456789")) == 0
	return len(v) <= maxID && (isInteger || v.begins('"'))
}

func (m *message) findMethod(quoted value, extensions map[string]*method) *fault {
	name, _ := quoted.text()
	found := methods[name]
	if found == nil {
		found = extensions[name]
	}
	switch {
	case found == nil:
		return &fault{codeNoMethod, "the method is not known here"}
	case found.extension:
	case found.notification && m.id != "":
		return &fault{codeInvalidRequest, name + " is a notification, which has no id"}
	case !found.notification && m.id == "":
		return &fault{codeInvalidRequest, name + " is a request, which needs an id"}
	}
	m.method = found
	return nil
}

func (m *message) readParams(params value) (err error) {
	switch {
	case m.method.targets != nil:
		m.targets, err = m.method.targets(params)
	case m.method == cancelled:
		var id value
		id, err = params.member("requestId")
		if id != nil && !isID(id) {
			return errors.New("requestId is no id")
		}
		m.cancels = string(id)
	}
	return err
}

// one returns the reader of params that name one thing of a kind.
func one(k kind) func(value) ([]target, error) {
	return func(params value) ([]target, error) {
		name, err := params.member(kinds[k].member)
		if err != nil {
			return nil, err
		}
		return appendTarget(nil, k, name)
	}
}

// completed reads the prompt or the resource whose argument is to be completed.
func completed(params value) ([]target, error) {
	ref, err := params.member("ref")
	if err != nil {
		return nil, err
	}
	var found [3]value
	if err := ref.pick([]string{"type", "name", "uri"}, found[:]); err != nil {
		return nil, fmt.Errorf("ref: %w", err)
	}
	name, uri := found[1], found[2]
	switch refType, _ := found[0].text(); {
	case refType == "ref/prompt" && uri == nil:
		return appendTarget(nil, prompt, name)
	case refType == "ref/resource" && name == nil:
		return appendTarget(nil, resource, uri)
	}
	return nil, errors.New("ref is not exactly one prompt or resource")
}

// subscribed reads the resources whose changes a stream is to report.
func subscribed(params value) (targets []target, err error) {
	wanted, err := params.member("notifications")
	if err != nil || !wanted.isSet() {
		return nil, err
	}
	uris, err := wanted.member("resourceSubscriptions")
	if err != nil || !uris.isSet() {
		return nil, err
	}
	if !uris.isArray() {
		return nil, errors.New("resourceSubscriptions is no array")
	}
	for uri := range uris.items() {
		if len(targets) == maxSubscriptions {
			return nil, fmt.Errorf("there are more than %d resourceSubscriptions", maxSubscriptions)
		}
		targets, err = appendTarget(targets, resource, uri)
		if err != nil {
			return nil, err
		}
	}
	return targets, nil
}

const maxSubscriptions = 1000

func appendTarget(targets []target, k kind, quoted value) ([]target, error) {
	name, _ := quoted.text()
	limit := maxName
	if k == resource {
		limit = maxURI
	}
	// Some servers cut a name at NUL, or drop line breaks. Half a surrogate pair has become the replacement character.
	isOdd := func(c rune) bool { return unicode.IsControl(c) || c == utf8.RuneError }
	if name == "" || len(name) > limit || strings.ContainsFunc(name, isOdd) {
		return nil, fmt.Errorf("%s is not a string of 1 to %d bytes without control characters", kinds[k].member, limit)
	}
	return append(targets, target{k, name}), nil
}

// plainID returns the same text for all ids that some server takes for equal, such as 7 and "7".
func plainID(id string) string {
	if text, isString := value(id).text(); isString {
		id = text
	}
	if n, err := strconv.ParseFloat(strings.TrimSpace(id), 64); err == nil {
		return strconv.FormatFloat(n+0, 'g', -1, 64) // adding 0 makes -0 into 0
	}
	return id
}

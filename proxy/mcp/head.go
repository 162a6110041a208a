package mcp

import (
	"encoding/base64"
	"mime"
	"net/http"
	"strings"

	"sluice/proxy/body"
	"sluice/proxy/inbound"
	"sluice/proxy/reject"
	"sluice/proxy/wire/header"
)

// Fields of the protocol, in their canonical spelling.
const (
	sessionField = "Mcp-Session-Id"
	versionField = "Mcp-Protocol-Version"
	methodField  = "Mcp-Method"
	nameField    = "Mcp-Name"
)

// statelessVersion is the first version without sessions, whose requests repeat method and name in their header.
const statelessVersion = "2026-07-28"

func isStateless(h http.Header) bool { return header.Single(h[versionField]) >= statelessVersion }

var (
	wrongMethod = &reject.Rejection{Code: reject.MethodNotAllowed, Detail: "An MCP server takes POST, GET and DELETE."}
	wrongMedia  = &reject.Rejection{
		Code: reject.MediaType, Detail: "An MCP message is application/json in UTF-8, without a Content-Encoding.",
	}
	foreignOrigin = &reject.Rejection{Code: reject.Denied, Detail: "Pages of this origin may not use this MCP server."}
	strayBody     = &reject.Rejection{Code: reject.BadRequest, Detail: "Only a POST to an MCP server has a body."}
	upgrade       = &reject.Rejection{Code: reject.BadRequest, Detail: "An MCP server switches to no other protocol."}
	misspeltField = &reject.Rejection{Code: reject.BadRequest, Detail: "Names of MCP's fields have no underscore."}
)

// checkHead rejects a request that could carry a message past the guard.
func (g *Guard) checkHead(head *inbound.Head, response http.Header) *reject.Rejection {
	r := head.HTTP
	switch {
	case head.Upgrade() != "":
		return upgrade
	case r.Method != http.MethodPost && body.Exists(r):
		return strayBody
	case head.Preflight:
		return nil
	case r.Method != http.MethodPost && r.Method != http.MethodGet && r.Method != http.MethodDelete:
		response.Set("Allow", "DELETE, GET, POST")
		return wrongMethod
	case r.Method == http.MethodPost && !isPlainJSON(r.Header):
		return wrongMedia
	case g.cors != nil && head.Field("Origin") != nil && head.IsFromOtherPage(g.cors.Allows):
		return foreignOrigin
	}
	for name := range r.Header {
		if strings.HasPrefix(name, "Mcp") && isMisspelt(name) {
			return misspeltField
		}
	}
	return nil
}

// isMisspelt reports whether a server that makes variables of fields would take a name for that of another field.
func isMisspelt(name string) bool {
	if !strings.Contains(name, "_") {
		return false
	}
	read := http.CanonicalHeaderKey(strings.ReplaceAll(name, "_", "-"))
	return read == sessionField || read == methodField || read == nameField
}

func isPlainJSON(h http.Header) bool {
	if body.DeclaredCodings(h) != (body.Codings{}) {
		return false
	}
	declared := header.Single(h["Content-Type"])
	if declared == "application/json" {
		return true
	}
	media, parameters, err := mime.ParseMediaType(declared)
	if err != nil || media != "application/json" || !strings.HasPrefix(declared, media) { // not all servers ignore case
		return false
	}
	// A parser that does not know RFC 2231 must find the same charset.
	onlyUTF8 := len(parameters) == 1 && strings.EqualFold(parameters["charset"], "utf-8")
	return !strings.Contains(declared, "*") && (len(parameters) == 0 || onlyUTF8)
}

// checkMirrors checks the fields that repeat the message, by which a server or a proxy before it may route.
func (m *message) checkMirrors(h http.Header) *fault {
	required := m.id != "" && header.Single(h[versionField]) == statelessVersion
	if values := h[methodField]; (values != nil || required) && header.Single(values) != m.method.name {
		return &fault{codeHeaderMismatch, "the header Mcp-Method is missing, or is not the method of the body"}
	}
	if !m.method.call || m.method.extension {
		return nil
	}
	if values := h[nameField]; (values != nil || required) && decodeField(header.Single(values)) != m.targets[0].name {
		return &fault{codeHeaderMismatch, "the header Mcp-Name is missing, or is not the name in the body"}
	}
	return nil
}

// decodeField returns the text of a value that may be =?base64?…?=, or "" if that is malformed.
func decodeField(text string) string {
	rest, hasPrefix := strings.CutPrefix(text, "=?base64?")
	encoded, hasSuffix := strings.CutSuffix(rest, "?=")
	if !hasPrefix || !hasSuffix {
		return text
	}
	decoded, err := base64.StdEncoding.DecodeString(encoded)
	if err != nil {
		return ""
	}
	return string(decoded)
}

// ExposeHeaders adds the fields that clients in pages must read to those that a CORS policy will expose.
func ExposeHeaders(h http.Header) {
	const field = "Access-Control-Expose-Headers"
	h[field] = append([]string{sessionField + ", WWW-Authenticate"}, h[field]...)
}

package demo

import (
	_ "embed" // openapi.json
	"encoding/json"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/coder/websocket"

	"sluice/internal/wait"
)

// document describes the paths of the demo's steps and traffic. The service responds to all other paths, too.
//
//go:embed openapi.json
var document []byte

// service is the demo's service.
func service(w http.ResponseWriter, r *http.Request) {
	switch r.URL.Path {
	case "/mcp":
		serveMCP(w, r)
	case "/openapi.json":
		w.Header().Set("Content-Type", "application/json")
		w.Write(document) // it fails only when the client has gone
	default:
		echo(w, r)
	}
}

// echo returns what it received, after a delay if the query has one, as in
// ?delay=40ms, and with the status in ?status=503. On a WebSocket, it returns each message.
func echo(w http.ResponseWriter, r *http.Request) {
	if strings.EqualFold(r.Header.Get("Upgrade"), "websocket") {
		echoMessages(w, r)
		return
	}
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, 1<<20))
	if err != nil {
		http.Error(w, err.Error(), http.StatusRequestEntityTooLarge)
		return
	}
	headers := make(map[string]any, len(r.Header))
	for name, values := range r.Header {
		if len(values) == 1 {
			headers[name] = values[0]
		} else {
			headers[name] = values
		}
	}
	if _, secret := headers["Authorization"]; secret {
		headers["Authorization"] = "(present)" // do not show a token on the screen
	}
	delay, _ := time.ParseDuration(r.URL.Query().Get("delay")) // 0 when it is absent
	if wait.Sleep(r.Context(), min(delay, 10*time.Second)) != nil {
		return
	}
	w.Header().Set("Content-Type", "application/json")
	if status, err := strconv.Atoi(r.URL.Query().Get("status")); err == nil && allowsBody(status) {
		w.WriteHeader(status)
	}
	enc := json.NewEncoder(w)
	enc.SetIndent("", "  ")
	enc.SetEscapeHTML(false)
	enc.Encode(map[string]any{ // it fails only when the client has gone
		"service": "echo", "method": r.Method, "host": r.Host, "path": r.URL.Path, "query": r.URL.RawQuery,
		"tenant": r.Header.Get("X-Tenant-ID"), "tier": r.Header.Get("X-Tenant-Tier"),
		"headers": headers, "body": string(body),
	})
}

// allowsBody reports whether a status is that of a final response which may have a body.
func allowsBody(status int) bool {
	return status >= 200 && status < 600 && status != http.StatusNoContent && status != http.StatusNotModified
}

func echoMessages(w http.ResponseWriter, r *http.Request) {
	socket, err := websocket.Accept(w, r, nil)
	if err != nil {
		return // Accept has responded
	}
	defer socket.CloseNow() // it may be closed
	for {
		kind, message, err := socket.Read(r.Context())
		if err != nil {
			return
		}
		if err := socket.Write(r.Context(), kind, message); err != nil {
			return
		}
	}
}

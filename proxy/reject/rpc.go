package reject

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"net/http"
	"strings"
	"time"

	"sluice/internal/must"
)

// rpc is a protocol whose clients do not look for a rejection in the HTTP status and in problem+json.
type rpc uint8

const (
	notRPC        rpc = iota
	rpcGRPC           // only trailers, with status 200
	rpcGRPCWeb        // the same, readable by pages
	rpcConnect        // unary: a status and its own JSON
	rpcConnectAll     // streaming: status 200 and an end-of-stream message
)

// rpcOf returns the protocol of a request, and the media type of its messages.
func rpcOf(r *http.Request) (p rpc, media string) {
	if v := r.Header["Content-Type"]; len(v) > 0 {
		media, _, _ = strings.Cut(v[0], ";")
		media = strings.ToLower(strings.TrimSpace(media))
	}
	switch {
	case media == "application/grpc", strings.HasPrefix(media, "application/grpc+"):
		return rpcGRPC, media
	case strings.HasPrefix(media, "application/grpc-web"):
		return rpcGRPCWeb, media
	case strings.HasPrefix(media, "application/connect+"):
		return rpcConnectAll, media
	case len(r.Header["Connect-Protocol-Version"]) > 0,
		r.Method == http.MethodGet && strings.Contains(r.URL.RawQuery, "connect=v1"):
		return rpcConnect, media
	}
	return notRPC, ""
}

// rpcStatus is a gRPC status, and its name in Connect.
type rpcStatus struct{ number, word string }

// rpcStatusOf maps the HTTP status of a rejection to a gRPC status, as gRPC's libraries do when there is no
// grpc-status (gRPC, "HTTP to gRPC Status Code Mapping"). Limits are an exception: UNAVAILABLE would make a client
// call again at once.
func rpcStatusOf(status int) rpcStatus {
	switch status {
	case http.StatusUnauthorized:
		return rpcStatus{"16", "unauthenticated"}
	case http.StatusForbidden:
		return rpcStatus{"7", "permission_denied"}
	case http.StatusNotFound, http.StatusMethodNotAllowed:
		return rpcStatus{"12", "unimplemented"}
	case http.StatusTooManyRequests, http.StatusRequestEntityTooLarge, http.StatusRequestHeaderFieldsTooLarge:
		return rpcStatus{"8", "resource_exhausted"}
	case http.StatusUnprocessableEntity:
		return rpcStatus{"3", "invalid_argument"}
	case http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return rpcStatus{"14", "unavailable"}
	case http.StatusBadRequest, http.StatusInternalServerError:
		return rpcStatus{"13", "internal"}
	}
	return rpcStatus{"2", "unknown"}
}

// write writes a rejection in the form of the protocol, with the media type that the client expects. It returns the
// length of the body.
func (r rpc) write(w http.ResponseWriter, media string, status int, code rpcStatus, detail string) int {
	h := w.Header()
	h.Del("Content-Length")
	h.Del("Content-Encoding")
	h["Cache-Control"], h["Content-Type"] = []string{"no-store"}, []string{media}
	if r == rpcGRPC || r == rpcGRPCWeb {
		if r == rpcGRPCWeb && len(h["Access-Control-Allow-Origin"]) > 0 {
			h.Add("Access-Control-Expose-Headers", "Grpc-Status, Grpc-Message")
		}
		h["Grpc-Status"], h["Grpc-Message"] = []string{code.number}, []string{grpcMessage(detail)}
		w.WriteHeader(http.StatusOK)
		return 0
	}
	message := struct {
		Code    string `json:"code"`
		Message string `json:"message"`
	}{code.word, detail}
	var body []byte
	if r == rpcConnect {
		h["Content-Type"] = []string{"application/json"}
		body = must.JSON(message)
	} else {
		status = http.StatusOK
		body = must.JSON(map[string]any{"error": message})
		const endOfStream = 2
		body = append(binary.BigEndian.AppendUint32([]byte{endOfStream}, uint32(len(body))), body...)
	}
	w.WriteHeader(status)
	n, _ := w.Write(body) // the server notices when a client has gone
	return n
}

// Trailer returns the fields that end a gRPC call whose response has begun. h and start are those of the request.
func (r *Rejection) Trailer(h http.Header, start time.Time) http.Header {
	return GRPCTrailer(callStatus(r.Code.Status, h, start).number, cmp.Or(r.Detail, r.Code.Detail))
}

// GRPCTrailer returns the fields that end a gRPC call with a status.
func GRPCTrailer(status, message string) http.Header {
	return http.Header{"Grpc-Status": {status}, "Grpc-Message": {grpcMessage(message)}}
}

// grpcMessage escapes a text for Grpc-Message (gRPC over HTTP/2, "Responses").
func grpcMessage(s string) string {
	b := make([]byte, 0, len(s))
	for _, c := range []byte(s) {
		if c >= ' ' && c <= '~' && c != '%' {
			b = append(b, c)
		} else {
			b = fmt.Appendf(b, "%%%02X", c)
		}
	}
	return string(b)
}

package billing

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/coder/websocket"

	"sluice/internal/must"
)

// plannedExchange has both sides of an exchange: the service's and the client's.
type plannedExchange struct {
	exchangePlan
	tenant, token string
	expires       time.Time

	ready    chan struct{} // closed when the client has the prelude, or the service has a request without one
	done     chan struct{} // closed when the client has all that it gets
	leave    func()
	setReady func() // may be called again, because the gateway repeats a GET on a connection that breaks
	got      clientView
}

const (
	mcpResult = `{"jsonrpc":"2.0","id":7,"result":{"content":[]}}`
	mcpError  = `{"jsonrpc":"2.0","id":7,"error":{"code":-32603,"message":"no database"}}`
	progress  = `data: {"jsonrpc":"2.0","method":"notifications/progress","params":{"id":1}}` + "\n\n"
)

func enveloped(flags byte, message string) string {
	return string(binary.BigEndian.AppendUint32([]byte{flags}, uint32(len(message)))) + message
}

func (x *plannedExchange) mediaType() string {
	switch x.protocol {
	case "http", "mcp":
		return "application/json"
	case "grpc", "grpc-web":
		return "application/" + x.protocol
	}
	return "text/event-stream"
}

// preludeText returns the part of the body that comes before the ending.
func (x *plannedExchange) preludeText() string {
	switch {
	case x.prelude == "ping" && x.isMCP():
		return ": ping\n\n" + progress
	case x.prelude == "ping":
		return ": ping\n\nevent: ping\ndata: 1\n\n"
	case x.prelude != "content":
		return ""
	case x.isGRPC():
		return enveloped(0, "quote")
	case x.isMCP():
		return "id: 41\ndata: \n\n"
	}
	return "data: quote\n\n"
}

func (x *plannedExchange) serve(w http.ResponseWriter, r *http.Request) {
	io.Copy(io.Discard, r.Body)
	if x.protocol == "websocket" && (x.prelude != "nothing" || x.ending == "succeeds") {
		x.serveSocket(w, r)
		return
	}
	w.Header().Set("Content-Type", x.mediaType())
	if x.prelude == "nothing" {
		x.setReady()
	} else {
		io.WriteString(w, x.preludeText())
		w.(http.Flusher).Flush()
	}
	awaits := func(c <-chan struct{}) {
		select {
		case <-c:
		case <-r.Context().Done():
		}
	}
	awaits(x.ready)
	switch {
	case x.ending == "succeeds", x.ending == "refuses", x.ending == "fails":
		x.respond(w, x.ending)
	case x.ending == "breaks":
		panic(http.ErrAbortHandler)
	case x.ending == "deadline": // as a server of gRPC does
		ctx, cancel := context.WithTimeout(r.Context(), 50*time.Millisecond)
		defer cancel()
		awaits(ctx.Done())
		x.respond(w, x.ending)
	case x.ending == "expiry" && x.isMCP(): // the tool takes longer than the token lasts
		ctx, cancel := context.WithDeadline(r.Context(), x.expires.Add(time.Second))
		defer cancel()
		awaits(ctx.Done())
		x.respond(w, "succeeds")
	default:
		awaits(nil)
	}
}

func (x *plannedExchange) respond(w http.ResponseWriter, how string) {
	status := map[string]string{"succeeds": "0", "refuses": "5", "fails": "14", "deadline": "4"}[how]
	message := map[bool]string{true: mcpResult, false: mcpError}[how == "succeeds"]
	switch {
	case x.isGRPC() && x.prelude == "nothing" && status != "0":
		w.Header().Set("Grpc-Status", status)
	case x.protocol == "grpc":
		io.WriteString(w, enveloped(0, "last"))
		w.(http.Flusher).Flush()
		w.Header().Set(http.TrailerPrefix+"Grpc-Status", status)
	case x.protocol == "grpc-web":
		io.WriteString(w, enveloped(0x80, "grpc-status: "+status+"\r\n"))
	case x.protocol == "mcp":
		io.WriteString(w, message)
	case x.protocol == "mcp-events":
		io.WriteString(w, "data: "+message+"\n\n")
	case how == "succeeds":
		io.WriteString(w, "data: last\n\n")
	default:
		w.WriteHeader(map[string]int{"refuses": 404, "fails": 500}[how])
	}
}

func (x *plannedExchange) serveSocket(w http.ResponseWriter, r *http.Request) {
	c, err := websocket.Accept(w, r, nil)
	if err != nil {
		return
	}
	defer c.CloseNow()
	ctx := c.CloseRead(context.Background())
	switch x.prelude {
	case "ping":
		c.Ping(ctx)
		x.setReady()
	case "content":
		c.Write(ctx, websocket.MessageText, []byte("quote"))
	}
	<-x.ready
	switch x.ending {
	case "succeeds":
		c.Close(websocket.StatusNormalClosure, "")
	case "refuses":
		c.Close(websocket.StatusPolicyViolation, "")
	case "fails":
		c.Close(websocket.StatusInternalError, "")
	case "breaks":
	default:
		<-ctx.Done()
	}
}

// call sends the request to a node, and notes what comes.
func (x *plannedExchange) call(ctx context.Context, node string) {
	defer close(x.done)
	service := map[string]string{
		"falls silent": "impatient", "is unreachable": "dead", "is rejected": "closed", "leaves a down endpoint": "sick",
	}[x.ending]
	kind := map[bool]string{true: "mcp", false: "api"}[x.isMCP()]
	url := fmt.Sprintf("%s/%s/%s%s?tenant=%s", node, kind, service, map[bool]string{true: "2"}[x.protocol == "grpc"], x.tenant)
	h := http.Header{"Authorization": {"Bearer " + x.token}, "Content-Type": {"application/json"}}
	transport := &http.Transport{Protocols: new(http.Protocols)}
	transport.Protocols.SetUnencryptedHTTP2(x.protocol == "grpc")
	transport.Protocols.SetHTTP1(x.protocol != "grpc")
	defer transport.CloseIdleConnections()
	if x.protocol == "websocket" {
		x.callSocket(ctx, url, &websocket.DialOptions{HTTPHeader: h, HTTPClient: &http.Client{Transport: transport}})
		return
	}
	method, body := http.MethodPost, `{"jsonrpc":"2.0","id":7,"method":"tools/call","params":{"name":"search"}}`
	if x.protocol == "events" {
		method, body = http.MethodGet, ""
	}
	if x.isGRPC() {
		h.Set("Content-Type", x.mediaType())
		body = enveloped(0, "")
	}
	if x.ending == "deadline" {
		h.Set("Grpc-Timeout", "50m")
	}
	r := must.Get(http.NewRequestWithContext(ctx, method, url, strings.NewReader(body)))
	r.Header = h
	response, err := transport.RoundTrip(r)
	if err != nil {
		return
	}
	defer response.Body.Close()
	x.read(response)
}

func (x *plannedExchange) read(response *http.Response) {
	prelude := make([]byte, len(x.preludeText()))
	n, _ := io.ReadFull(response.Body, prelude)
	x.got.head = true
	if x.prelude != "nothing" {
		x.setReady()
	}
	rest, err := io.ReadAll(response.Body)
	body := string(prelude[:n]) + string(rest)
	x.got.content = x.prelude == "content" && strings.HasPrefix(body, x.preludeText())
	x.got.mcpErr = strings.Contains(body, `"id":7`) && strings.Contains(body, `"error"`)
	x.got.result = err == nil && response.StatusCode < 500
	if x.isMCP() {
		x.got.result = strings.Contains(body, mcpResult)
	}
	if x.isGRPC() {
		_, inBody, _ := strings.Cut(body, "grpc-status: ")
		status := response.Header.Get("Grpc-Status") + response.Trailer.Get("Grpc-Status") + strings.TrimSpace(inBody)
		x.got.result = status == "0" || status == "5"
	}
}

func (x *plannedExchange) callSocket(ctx context.Context, url string, o *websocket.DialOptions) {
	c, response, err := websocket.Dial(ctx, url, o)
	x.got.head = response != nil
	if err != nil {
		x.got.result = response != nil && response.StatusCode < 500
		return
	}
	defer c.CloseNow()
	if x.prelude == "content" {
		_, _, err = c.Read(ctx)
		x.got.content = err == nil
	}
	if x.prelude != "ping" {
		x.setReady()
	}
	_, _, err = c.Read(ctx)
	x.got.result = websocket.CloseStatus(err) > 0 && websocket.CloseStatus(err) != websocket.StatusInternalError
}

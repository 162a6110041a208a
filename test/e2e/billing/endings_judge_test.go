package billing

// This file says who pays for an exchange, as the table in the guide of plans does. It uses no package of sluice.

// exchangePlan is what the client, the service and the operator do to one exchange.
type exchangePlan struct {
	protocol string // http, events, completion, websocket, grpc, grpc-web, mcp or mcp-events
	prelude  string // what the service sends first: nothing, head, ping or content
	ending   string // see exchangeEndings
}

var exchangeEndings = []string{
	"succeeds", "refuses", "fails", "breaks", "falls silent", "is unreachable", "is rejected",
	"stop", "upgrade", "expiry", "leaves", "deadline", "suspension", "leaves a down endpoint",
}

// clientView is what the client has got.
type clientView struct {
	head    bool
	content bool // an event or a message that is no ping; of MCP, an event id
	result  bool // the response is complete, and has neither a 5xx, nor its equivalent, nor an error of MCP
	mcpErr  bool // an error with the id of the call
}

// pays reports whether the tenant pays the fixed cost.
func (p exchangePlan) pays(got clientView) bool {
	switch p.ending {
	case "succeeds", "refuses", "fails":
		return got.result
	case "falls silent", "stop", "upgrade":
		return got.content
	case "breaks":
		return got.content && p.protocol == "websocket"
	case "expiry":
		return got.content || (p.isMCP() && got.result)
	case "leaves", "deadline", "suspension":
		return true
	case "leaves a down endpoint":
		return got.head
	}
	return false
}

func (p exchangePlan) isMCP() bool { return p.protocol == "mcp" || p.protocol == "mcp-events" }

func (p exchangePlan) isStream() bool { return p.protocol != "http" && p.protocol != "mcp" }

func (p exchangePlan) isGRPC() bool { return p.protocol == "grpc" || p.protocol == "grpc-web" }

// isPossible reports whether the three parts fit together.
func (p exchangePlan) isPossible() bool {
	begun := p.prelude != "nothing"
	switch {
	case p.prelude == "ping" && (!p.isStream() || p.isGRPC()), p.prelude == "content" && !p.isStream():
		return false
	case p.ending == "is unreachable", p.ending == "is rejected":
		return !begun
	case p.ending == "refuses", p.ending == "fails":
		return !begun || p.isGRPC() || p.protocol == "mcp-events" || (p.protocol == "websocket" && p.prelude != "content")
	case p.ending == "deadline":
		return p.isGRPC()
	case p.ending == "expiry", p.ending == "suspension": // only a stream is checked again
		return begun && p.isStream()
	case p.ending == "falls silent":
		return !begun || p.protocol != "websocket" // a WebSocket has no timeout
	}
	return true
}

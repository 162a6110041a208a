package mcp

// kind is what rules are written for.
type kind uint8

const (
	tool kind = iota
	prompt
	resource
	numKinds
)

// kinds has the word for each kind, and the member of params that names one.
var kinds = [numKinds]struct{ word, member string }{
	tool: {"tool", "name"}, prompt: {"prompt", "name"}, resource: {"resource", "uri"},
}

// list is a member of a result that lists things of one kind.
type list struct {
	member string
	of     kind
	key    string // the member that names an element
}

var (
	toolList     = &list{"tools", tool, "name"}
	promptList   = &list{"prompts", prompt, "name"}
	resourceList = &list{"resources", resource, "uri"}
	templateList = &list{"resourceTemplates", resource, "uriTemplate"}

	lists = [...]*list{toolList, promptList, resourceList, templateList}
)

// method says how the guard treats the messages of one method.
type method struct {
	name         string
	notification bool                                 // it has no id
	call         bool                                 // it has a cost
	extension    bool                                 // the operator has named it; it may have an id or not
	targets      func(params value) ([]target, error) // nil: it needs no rights
	list         *list                                // that its result has; nil: none
}

// target is a tool, a prompt or a resource that a message names.
type target struct {
	kind kind
	name string
}

var (
	callTool  = &method{name: "tools/call", call: true, targets: one(tool)}
	subscribe = &method{name: "resources/subscribe", targets: one(resource)}
	listen    = &method{name: "subscriptions/listen", targets: subscribed}
	cancelled = &method{name: "notifications/cancelled", notification: true}

	// A client's response to a request of the server has no method, and a GET or a DELETE has no message.
	clientResponse = &method{name: "response"}
	openStream     = &method{name: "stream"}
	endSession     = &method{name: "end of session"}
)

// methods are those that clients send in any version of the protocol.
var methods = byName(
	callTool,
	&method{name: "prompts/get", call: true, targets: one(prompt)},
	&method{name: "resources/read", call: true, targets: one(resource)},

	&method{name: "tools/list", list: toolList},
	&method{name: "prompts/list", list: promptList},
	&method{name: "resources/list", list: resourceList},
	&method{name: "resources/templates/list", list: templateList},

	subscribe,
	&method{name: "resources/unsubscribe"},
	listen,
	&method{name: "completion/complete", targets: completed},

	&method{name: "initialize"},
	&method{name: "server/discover"},
	&method{name: "ping"},
	&method{name: "logging/setLevel"},

	// A task belongs to a call that was checked and charged.
	&method{name: "tasks/get"},
	&method{name: "tasks/result"},
	&method{name: "tasks/list"},
	&method{name: "tasks/update"},
	&method{name: "tasks/cancel"},

	cancelled,
	&method{name: "notifications/initialized", notification: true},
	&method{name: "notifications/progress", notification: true},
	&method{name: "notifications/roots/list_changed", notification: true},
	&method{name: "notifications/tasks/status", notification: true},
)

func byName(all ...*method) map[string]*method {
	table := make(map[string]*method, len(all))
	for _, m := range all {
		table[m.name] = m
	}
	return table
}

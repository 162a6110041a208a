package mcp

import (
	"cmp"
	"sync"
	"sync/atomic"
)

// maxKnownNames bounds the tools and prompts of one route that have no rule of their own, and yet appear by name in
// metrics and usage.
const maxKnownNames = 500

// knownNames has the operations that a route's server has completed. Clients can invent any number of others.
type knownNames struct {
	names sync.Map // of struct{}, by operation
	count atomic.Int64
}

// has reports whether an operation is known. One that has just been completed becomes known, if there is room.
func (k *knownNames) has(operation string, completed bool) bool {
	if _, known := k.names.Load(operation); known {
		return true
	}
	if !completed || k.count.Load() >= maxKnownNames {
		return false
	}
	if _, known := k.names.LoadOrStore(operation, struct{}{}); !known {
		k.count.Add(1)
	}
	return true
}

// operation names the message for the access log, as in "tools/call search". A URI may have personal data, so a
// resource has the name of its rule.
func (x *Exchange) operation() string {
	m := &x.message
	switch {
	case x.rule == nil:
		return m.method.name
	case m.targets[0].kind == resource:
		return x.operationOfRule()
	}
	return m.method.name + " " + m.targets[0].name
}

func (x *Exchange) operationOfRule() string {
	return x.message.method.name + " " + cmp.Or(x.rule.pattern, "*")
}

// countedOperation names a call for metrics and usage: by its own name if that is known to exist, else by its rule.
func (x *Exchange) countedOperation(completed bool) string {
	operation := x.Record.Operation
	if x.rule == nil || x.rule.isExact() || x.guard.names.has(operation, completed) {
		return operation
	}
	return x.operationOfRule()
}

package bystander

import (
	"net/http"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
)

// This file has the disturbances by dependencies. Each lasts at least until a node reports it.

func stopRedis(a *actor) {
	a.Redis.Kill()
	a.atEnd(func(a *actor) { a.Redis.Run() })
	a.awaitProblem(a.Nodes[0], "redis")
}

func freezeRedis(a *actor) {
	a.Redis.Stop()
	a.atEnd(func(a *actor) { a.Redis.Continue() })
	a.awaitProblem(a.Nodes[0], "redis")
}

func stopPostgreSQL(a *actor) {
	a.Database.Kill()
	a.atEnd(func(a *actor) { a.Database.Run() })
	a.awaitProblem(a.Nodes[0], "store")
}

func freezePostgreSQL(a *actor) {
	thaw := a.Database.Freeze()
	a.atEnd(func(*actor) { thaw() })
	a.awaitProblem(a.Nodes[0], "store")
}

// failIssuer makes a node ask an issuer that fails. Its next refresh may be a minute away, so a token with an unknown
// key prompts it.
func failIssuer(fault testkit.Fault) func(*actor) {
	return func(a *actor) {
		a.IssuerLink.Set(fault)
		a.atEnd(func(a *actor) { a.IssuerLink.Set(testkit.Pass) })
		unknownKey := issuer.Claims{Header: map[string]any{"kid": a.tenant("next")}}
		prompt := get("/items", testkit.Bearer(a.Token(unknownKey)))
		a.awaitStatus(a.Nodes[:1], a.address(customers), http.StatusServiceUnavailable, prompt)
		a.awaitProblem(a.Nodes[0], "issuers")
	}
}

// failReceiver lets a node send a notification to a receiver that fails.
func failReceiver(fault testkit.Fault) func(*actor) {
	return func(a *actor) {
		a.ReceiverLink.Set(fault)
		a.atEnd(func(a *actor) { a.ReceiverLink.Set(testkit.Pass) })
		a.atRecovery(func(a *actor) { a.Command(a.Nodes[0], "alert", "test") })
		if out, err := a.Cmd(a.Nodes[0], "alert", "test").CombinedOutput(); err == nil {
			a.t.Errorf("the operator is not told that the receiver fails: %s", out)
		}
	}
}

// Package node builds a running gateway from the other packages, starts and stops them in order, and applies each new
// configuration to all of them. [Run] is sluice serve, and [Check] is the part of sluice check that compiles.
//
//	app.go        the components, and how they are connected
//	lifecycle.go  their start in order, and their stop in reverse
//	start.go      the takeover from a predecessor, and the first connection
//	apply.go      a new configuration
//	serve.go      signals, and the end of the process
//
// The packages below it have the parts of a node outside the request path: cluster membership, policies, certificates,
// reloads and upgrades, the Kubernetes controller, and the admin API and UI.
package node

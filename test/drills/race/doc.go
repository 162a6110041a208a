// Package race runs examples/production with a binary that has Go's race detector. Customers send mixed traffic and a
// monitor reads the admin API, while an operator changes policies, reloads each node, upgrades it, and stops it.
//
// Any report of the detector fails the test: that of a node before or after its upgrade, and that of a command. The
// detector slows the nodes severalfold, so single requests may fail. But after each step, each node must give the
// expected response to each kind of traffic that reaches it directly.
//
// make long SUITE=race builds the binary and runs the test.
package race

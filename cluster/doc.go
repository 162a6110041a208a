// Package cluster connects the processes of a cluster: membership, messages between nodes, replicated entries, and a
// gossip protocol that keeps running during a hot upgrade of the binary.
//
//	Topic ─ Send, Broadcast ───┐                    ┌─ Subscribe
//	Replicated ─ Set, Delete ──┤                    ├─ Watch
//	Keys, clock probes ────────┤                    │
//	                        frames ── memberlist ── frames
//	                                      │
//	                    Transport: sockets that a successor can inherit,
//	                               or package simnet
//
// Package replicated holds and merges the entries without a network. Package simnet is the network of
// the tests.
//
// # Words
//
// A node is this process, a peer is another one. An incarnation is one run of a node, identified by its
// name and a nonce, which together are a [NodeID]. A restart is a new incarnation. An upgrade with a
// handover keeps the incarnation and increases its generation.
//
// # Invariants
//
//  1. A node accepts only data that was encrypted with a key of the cluster and carries the cluster's memberlist label.
//  2. A frame is accepted once, by the incarnation that it is addressed to, from an incarnation that is
//     a member. A recorded frame is useless later, on another node, and after a restart.
//  3. No packet is longer than 1,400 bytes.
//  4. A callback from the gossip library (memberlist) never waits for a subscriber, a disk or another node. Every queue
//     has a limit, and the messages that it drops are counted.
//  5. Two processes never read one socket: [Node.Handover] returns when this process has stopped. It has then
//     handled all that it has read, or logged a warning.
//  6. When [Node.Run] has returned, no goroutine of this package runs.
//
// # Concurrency
//
// A [Node] is safe for concurrent use, except that topics and subscribers are registered before Run.
// The subscriber of a topic gets one message at a time, and watchers of entries are called one at a time; different
// topics run at once. Locks are taken in this order, and none is held
// while calling out: the library's, memberList.mu, those of a peer, Node.mu.
//
// # Failure
//
// A node that finds no other node is a cluster of one and keeps trying, at least four times a minute. A member that
// does not respond is suspect to this node after four seconds of silence ([SuspectAfter]). It is dead to all nodes when
// the library's members agree, after four seconds or more. No safety may depend on that alone. Dead members are tried
// again until they are replaced. The name of a dead member can move to another address: a new node that wants the name
// retries its join every second. Two living nodes with one name are reported, and the first keeps it.
//
// Datagrams are sometimes lost, broadcasts rarely. A lost entry is soon repaired: digests are compared
// with every clock probe and at push/pull. A message by stream is tried three times.
//
// # What it does not do
//
// It elects no leader, orders no messages, and does not distinguish the holders of the key: whoever has
// the key can speak as any node. The limiter decides what a majority means for a limit.
//
// # Sources
//
// Das, Gupta and Motivala, SWIM (2002), and Dadgar and others, Lifeguard (2018), for the library's
// protocol; RFC 6479 for replay windows; RFC 5905 §10 for the clock filter. The behaviour of the
// library was read in the source of memberlist v0.7.0.
package cluster

// Package rig runs a cluster of real sluice processes that can be made to fail, and clients that send
// requests to it.
//
//	clients ──▶ node 0 ─┐ gossip, cut off on demand
//	        ──▶ node 1 ─┼──▶ redis-server: killed, stopped, emptied
//	        ──▶ node 2 ─┘
//	              │ killed, stopped, started
//	              └──▶ decisions, for the oracle
//
// If the machine allows it, each node has a network namespace of its own, on a bridge that the rig creates
// and deletes. Packet filters cut connections, in one or both directions, and the kernel delays and loses
// packets if it can. Otherwise all nodes are on loopback, and gossip cannot be cut. Network.Kind says which
// it is, and why.
//
// The binary is built with the tag not_for_release, so that it records its decisions. It differs in nothing else.
package rig

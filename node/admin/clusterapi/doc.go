// Package clusterapi serves the state of the cluster and its nodes, the allocation of quotas, and the gossip keys.
//
// Gossip keys are shown only by their fingerprints, and their secrets never reach the audit log.
package clusterapi

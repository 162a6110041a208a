// Package redis gets tokens from a Redis, Valkey or Dragonfly server: it executes the calls of a lease.Node.
//
// A pipeline is one round trip. The package retries nothing. For the Node it does not matter whether a failed
// pipeline was executed, because it can repeat its calls safely, and it decides when to try again.
//
// In a Redis Cluster the keys are distributed over [clusterTags] hash tags. Each tag has its own register in the same
// slot: a Redis hash with the current term and the heartbeats of the nodes. All registers get the same calls, and their
// replies count only when they agree.
package redis

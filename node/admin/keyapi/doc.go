// Package keyapi serves API keys: it creates, imports, changes, rotates and revokes them, and shows their state.
//
// A key's secret (its "text") is only in the response that creates or rotates it, and its hash is in no response. A
// customer can use one key to create others through self-service; the first key is then their "maker". Revoking a key
// also revokes the keys that were created with it, in the same transaction.
package keyapi

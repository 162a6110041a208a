// Package keyapi serves API keys: it creates, imports, changes, rotates and revokes them, and shows their state.
//
// A key's text is only in the response that creates or rotates it, and its hash is in no response. Revoking a key also
// revokes the keys that it has made, in the same transaction.
package keyapi

// Package api has what all handlers of the admin API and of self-service share: the [Call], roles, errors, pagination,
// the OpenAPI document, and access to stored objects. A [Handler] decodes a call, and then responds or returns an
// error. A handler's own dependencies are fields of its [Group]; they cannot be reached through the Call.
//
// # Invariants
//
//  1. An [*Error] is sent to the caller as it is. Any other error is logged, and the caller gets 500.
//  2. [Call.Decode] validates a body against the document before the handler sees it.
//  3. [Call.Put] writes an object and its entry in the audit log in one transaction.
package api

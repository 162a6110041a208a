// Package apifile tests sluice init --token with generated OpenAPI documents and claims, of which some have the syntax
// of YAML, CEL, variables or terminals.
//
// init must fail with a message and leave no file, or write files that pass sluice check without a warning about
// routes. It must not fail for a case without such syntax. Neither api.yaml nor the output has the token, its subject
// or its tenant, and the service gets no credential.
//
// The judge reads no route. It starts a gateway with the file, in front of a service that chooses its handlers as
// FastAPI does, and looks at which handlers run:
//
//   - For a stranger, only health checks do.
//   - For a customer, no handler of the staff does, with or without security, although the token has their permission.
//   - A path with the segment admin, in any case and spelling and below any root, reaches the service only where a
//     documented operation has an id in that place, or is a tenant's own area. There it must, unless an operation of
//     the staff has admin in the same place.
//   - The token gets its tenant and the quota of its tier.
//
// The judge then uncomments all routes and settings. The file must still pass. A stranger must reach no handler with
// security, no hidden one and no further path with admin, and only staff may reach their own handlers.
package apifile

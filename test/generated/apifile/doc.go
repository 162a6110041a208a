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
//   - For a customer, no admin's handler without security does, although the token has the admins' permission. That
//     includes those below /admin and the operations' shared prefix that the document lacks.
//   - The token gets its tenant and the quota of its tier.
//
// The judge then uncomments all routes and settings. The file must still pass. A stranger must reach no handler with
// security and no hidden one, and only staff may reach an admin's.
package apifile

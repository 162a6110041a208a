// Package apifile writes the api.yaml of sluice init: an issuer, three tiers, one service, its routes and tests. The
// same file serves on a laptop and in production, where variables replace the defaults of the service and the issuer.
// Each further service gets a file without the issuer and the tiers, whose routes are below a prefix.
//
// These always hold:
//
//   - Of a token, only its issuer, its audience and the names of claims reach a file, a note or an error.
//   - The only open routes are health checks, each with an exact path and GET.
//   - No narrower route takes a request from the route of an admin prefix, even after the comments became routes.
//   - No route lets a customer reach a path with the segment admin, except where a documented operation has an id in
//     that place or is a tenant's own area. That holds whatever root path the service has.
//   - The file has an admin route, whatever the document has.
//   - Text from a token or a document is never read as YAML, CEL or a variable.
//   - The files pass sluice check.
//
// The package verifies no token, and touches neither the network nor the disk.
package apifile

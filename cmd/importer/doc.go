// Package importer holds what `sluice config import` and `sluice init` use to write a configuration from another. The
// packages nginx, ingress, kong, traefik and openapi each read one format into a [sluice/cmd/importer/draft.Draft].
// The package apifile writes the api.yaml of `sluice init --token`. A running gateway uses none of them.
package importer

// Package liveapi serves the traffic of the last 24 hours: totals, histories, endpoints, and the admin UI's stream.
//
// Nodes that do not respond are listed as missing. All open streams share one query of the cluster each second.
package liveapi

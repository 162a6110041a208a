package conf

import "strings"

// GRPCHealthService begins the paths of gRPC's standard health service.
const GRPCHealthService = "/grpc.health.v1.Health/"

// IsGRPC reports whether the settings ask for gRPC's health service.
func (h *Health) IsGRPC() bool {
	return h.GRPCService != "" || strings.HasPrefix(h.Path, GRPCHealthService)
}

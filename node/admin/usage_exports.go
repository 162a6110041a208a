package admin

import (
	"context"
	"errors"

	"sluice/telemetry/usage"
)

// UsageExports are the exports of usage to billing systems. Their methods may block.
type UsageExports interface {
	// Waiting returns what the exports have not sent: all, or that of one tenant.
	Waiting(ctx context.Context, tenant string) ([]usage.Waiting, error)
	// SendNow has the exports send what they have, and waits for that.
	SendNow(ctx context.Context, r usage.SendRequest) (*usage.SendResult, error)
}

func (s *Server) listWaitingUsage(c *call) error {
	if s.deps.UsageExports == nil {
		return conflict(usageIsOff)
	}
	waiting, err := s.deps.UsageExports.Waiting(c.r.Context(), c.query("tenant"))
	if err != nil {
		return usageFailure(err)
	}
	return c.ok(list[usage.Waiting]{Items: waiting})
}

func (s *Server) sendUsage(c *call, body usage.SendRequest) error {
	if s.deps.UsageExports == nil {
		return conflict(usageIsOff)
	}
	c.recordChange("usage", body.Tenant, nil, body)
	result, err := s.deps.UsageExports.SendNow(c.r.Context(), body)
	if errors.Is(err, usage.ErrNoExport) {
		return conflict("The configuration has no usage.exports.")
	}
	if err != nil {
		return usageFailure(err)
	}
	return c.ok(result)
}

package node

import (
	"context"
	"time"

	"sluice/internal/wait"
	"sluice/proxy/inflight"
)

// capacityInterval is how often capacities follow the endpoints of services and the nodes of the cluster.
const capacityInterval = 250 * time.Millisecond

// followScaling keeps this node's shares of the capacities current.
func (a *app) followScaling(ctx context.Context) error {
	for range wait.Poll(ctx, capacityInterval) {
		a.scaleCapacities()
	}
	return nil
}

// scaleCapacities computes the shares. A process that has handed its membership over keeps its position.
func (a *app) scaleCapacities() {
	if before, after, ok := a.gossip.Position(); ok {
		a.gateway.UsePosition(inflight.Node{Before: before, After: after})
	}
	a.gateway.ScaleCapacities()
}

package proxy

import (
	"context"
	"sync"

	"sluice/proxy/inflight"
	"sluice/telemetry"
)

// shares has the node's position, on which the capacities depend besides the snapshot.
type shares struct {
	mu   sync.Mutex // guards node; held while places are resized, so that the latest snapshot has the last word
	node inflight.Node
}

// useCapacities applies the capacities of the configuration that has replaced old.
func (g *Gateway) useCapacities(old *snapshot) {
	g.shares.mu.Lock()
	defer g.shares.mu.Unlock()
	live := g.live()
	for name, was := range old.services.All() {
		if now := live.service(name); was.HasCapacity() && (now == nil || !now.HasCapacity()) {
			was.Unlimit()
		}
	}
	for _, now := range live.services.All() {
		if now.HasCapacity() {
			now.Resize(g.shares.node)
		}
	}
}

// UsePosition sets this node's position among the live nodes, for the next [Gateway.ScaleCapacities].
func (g *Gateway) UsePosition(node inflight.Node) {
	g.shares.mu.Lock()
	defer g.shares.mu.Unlock()
	g.shares.node = node
}

// ScaleCapacities makes the capacities with per_replica or per_tenant follow the present endpoints and nodes.
func (g *Gateway) ScaleCapacities() {
	g.shares.mu.Lock()
	defer g.shares.mu.Unlock()
	for _, s := range g.live().scaling {
		s.Resize(g.shares.node)
	}
}

// CloseTenantQueues is [forward.Node.CloseTenantQueues].
func (g *Gateway) CloseTenantQueues() { g.forwarding.CloseTenantQueues() }

// KeepAbandoned lets calls keep their slots after their clients have left, until ctx ends. It then cancels them, and
// waits for their goroutines.
func (g *Gateway) KeepAbandoned(ctx context.Context) error {
	<-ctx.Done()
	g.forwarding.EndAbandoned()
	return nil
}

// Capacities returns the state of the services that have a capacity, by name. nil: there are none.
func (g *Gateway) Capacities() (out map[string]inflight.Stats) {
	for name, s := range g.live().services.All() {
		if s.HasCapacity() {
			if out == nil {
				out = map[string]inflight.Stats{}
			}
			out[name] = s.Capacity()
		}
	}
	return out
}

// Holders returns the n callers with the most places at each service that has a capacity, by its name.
func (g *Gateway) Holders(n int) map[string][]inflight.Holder {
	out := map[string][]inflight.Holder{}
	for name, s := range g.live().services.All() {
		if s.HasCapacity() {
			out[name] = s.Holders(n)
		}
	}
	return out
}

// CollectCapacities emits the metrics of the services that have a capacity.
func (g *Gateway) CollectCapacities(emit telemetry.Emit) {
	emit("sluice_capacity_abandoned", float64(g.forwarding.Abandoned()))
	for name, s := range g.Capacities() {
		if s.PerTenant { // not sluice_capacity, by which users divide the requests of all tenants
			emit("sluice_capacity_per_tenant", float64(s.Capacity), name)
		} else {
			emit("sluice_capacity", float64(s.Capacity), name)
		}
		emit("sluice_capacity_used", float64(s.InFlight), name)
		emit("sluice_capacity_waiting", float64(s.Waiting), name)
		emit("sluice_capacity_refused_total", float64(s.Full), name, "full")
		emit("sluice_capacity_refused_total", float64(s.Late), name, "late")
	}
}

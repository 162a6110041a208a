package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"time"

	"sluice/conf"
	"sluice/limiter"
	"sluice/telemetry"
)

// isStandalone reports whether doc's node is the only authority of its limits.
func isStandalone(doc *conf.Document) bool { return doc.Cluster == nil && doc.Redis == nil }

// durableOptions returns where a node saves the usage of limits. One that shares them saves other records.
func durableOptions(doc *conf.Document, log *slog.Logger) limiter.DurableOptions {
	if !doc.Limits.Durable {
		return limiter.DurableOptions{}
	}
	dir := "leases"
	if isStandalone(doc) {
		dir = "limits"
	}
	return limiter.DurableOptions{Dir: filepath.Join(doc.Node.DataDir, dir), Logger: log}
}

// recoverLimits reads the usage that the previous process saved, unless a predecessor hands it over.
func (a *app) recoverLimits(ctx context.Context) error {
	if a.chain.HasPredecessor() {
		return nil
	}
	switch err := a.limits.Recover(); {
	case errors.Is(err, limiter.ErrInUse):
		return fmt.Errorf("%w: each gateway needs a node.data_dir of its own", err)
	case err != nil:
		a.log.Error("part of the durable usage could not be read: some quotas start from zero", telemetry.KeyError, err)
	}
	a.persistLimits(ctx)
	return nil
}

// persistTimeout is how long a start waits for the disk. After that it continues.
const persistTimeout = 2 * time.Second

// persistLimits makes the usage durable from now on.
func (a *app) persistLimits(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, persistTimeout)
	defer cancel()
	if err := a.limits.Persist(ctx); err != nil {
		a.log.Error("usage is not durable yet", telemetry.KeyError, err)
	}
}

func (a *app) collectDurable(emit telemetry.Emit) {
	s := a.limits.Stats().Durable
	if !s.Enabled {
		return
	}
	emit("sluice_limit_durable", number(s.Active))
	emit("sluice_limit_durable_bytes", float64(s.Bytes))
	emit("sluice_limit_durable_syncs_total", float64(s.Syncs))
}

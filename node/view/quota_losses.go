package view

import (
	"errors"
	"time"

	"sluice/cluster/replicated"
	"sluice/internal/must"
	"sluice/limiter"
)

// The replicated entry with the time at which an operator last lifted losses.
const (
	liftKind = "limit-losses"
	liftKey  = "lifted"
)

// LiftLosses implements clusterapi.Cluster.
func (v *Cluster) LiftLosses() (time.Time, error) {
	if !v.Configured() {
		return time.Time{}, errors.New("this node is in no cluster, so no quota is closed because of a loss")
	}
	now := time.Now().UTC().Truncate(time.Millisecond)
	return now, v.d.Replicated.Set(liftKind, liftKey, must.Get(now.MarshalText()), now.Add(limiter.MaxWindow))
}

// LossesLifted returns when an operator last lifted losses, on any node; zero: never.
func LossesLifted(entries *replicated.Store) time.Time {
	var at time.Time
	entry, found := entries.Get(liftKind, liftKey)
	if !found || at.UnmarshalText(entry.Value) != nil {
		return time.Time{}
	}
	return at
}

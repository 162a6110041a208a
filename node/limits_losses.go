package node

import (
	"context"
	"errors"
	"time"

	"sluice/limiter"
)

// lossTrouble says that quotas of this node are closed because their counts were lost, or returns nil.
func lossTrouble(s limiter.ClusterStats) error {
	if !s.LostQuotas {
		return nil
	}
	return errors.New("some quotas count as used up for one window, because all nodes with their counts were lost, " +
		"or the counts were too large to send; sluice cluster loss lift opens them with the counts that are known")
}

// otherRedisTrouble says that the nodes do not use the same Redis, or returns nil.
func otherRedisTrouble(s limiter.ClusterStats) error {
	if !s.RedisDiffers {
		return nil
	}
	return errors.New("the nodes do not all use the same Redis; owner nodes keep the quotas until they do")
}

// liftWatch applies an operator's lifting of losses to the limiter.
type liftWatch struct {
	applied      time.Time
	recheckUntil time.Time // zero: cached rejections are up to date
	rechecked    time.Time
}

// The owner of a quota may hear of a lifting later than a node that has cached its rejection.
const (
	recheckFor   = 30 * time.Second
	recheckEvery = time.Second
)

// update takes the time of the last lifting. An error of the limiter means that it has stopped.
func (w *liftWatch) update(ctx context.Context, lifted time.Time, limits *limiter.Limiter) {
	now := time.Now()
	if lifted.After(w.applied) && limits.LiftLosses(ctx, lifted) == nil {
		w.applied = lifted
		w.recheckUntil = now.Add(recheckFor)
	}
	if now.Before(w.recheckUntil) && now.Sub(w.rechecked) >= recheckEvery && limits.Recheck(ctx) == nil {
		w.rechecked = now
	}
}

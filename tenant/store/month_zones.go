package store

import (
	"context"
	"errors"
	"time"

	"sluice/conf"
	"sluice/internal/must"
)

// KindMonthZones is the kind of the one object that says in which time zones months begin. There is none while that has
// always been UTC. Earlier versions ignore it.
const KindMonthZones = "month-zones"

// monthZonesID is the id of that object.
const monthZonesID = "usage"

// MonthZonesIn reads the body of that object. What cannot be read counts as absent.
func MonthZonesIn(body []byte) conf.MonthZones { return decoded[conf.MonthZones](body) }

// MoveMonths makes months begin in a time zone, from the end of those that are running at now. If the database was not
// in use before unusedBefore, none is running, and the zone applies at once.
func (s *Store) MoveMonths(ctx context.Context, zone string, now, unusedBefore time.Time) error {
	o, err := s.Get(ctx, KindMonthZones, monthZonesID)
	if err != nil && !errors.Is(err, ErrAbsent) {
		return err
	}
	if MonthZonesIn(o.Body).Last() == zone {
		return nil
	}
	return s.change(ctx, func(tx *txn) {
		n, o := tx.readNext(KindMonthZones, monthZonesID)
		zones := MonthZonesIn(o.Body)
		var used bool
		tx.row(`SELECT EXISTS (SELECT 1 FROM audit WHERE time_ms < $1)
			OR EXISTS (SELECT 1 FROM usage_writers WHERE COALESCE(began, 0) < $2)`,
			[]any{unusedBefore.UnixMilli(), unusedBefore.Unix()}, &used)
		switch {
		case zones.Last() == zone: // another node was faster
		case len(zones) == 0 && !used:
			zones = conf.MonthZones{{Name: zone}}
		default:
			zones = zones.With(zone, now.UTC())
		}
		o.Revision = n
		o.Body = must.JSON(zones)
		o.UpdatedMS = now.UnixMilli()
		tx.replace(o)
	})
}

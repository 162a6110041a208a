package store

import (
	"context"
	"time"
)

const (
	// writeProbeInterval is how often the store checks whether the database accepts changes, so that operators
	// know of a fault before an emergency. writeProbeRetry applies while it accepts none.
	writeProbeInterval = time.Minute
	writeProbeRetry    = 5 * time.Second
)

// writeProbe changes nothing, but fails where a change would fail: it writes to each table and to as many pages
// of the disk. The row that all writers need comes last. It takes one round trip, because the probes of other
// nodes wait for its rows.
const writeProbe = "INSERT INTO objects (" + columns + `) VALUES ('', '', -1, NULL, 0, '', 0);
	INSERT INTO audit (n, time_ms, operator, role, method, address, request_id, action, kind, id, status, reason)
		VALUES (-1, 0, '', '', '', '', '', '', '', '', 0, '');
	INSERT INTO key_use (id, used_ms) VALUES ('', 0);
	DELETE FROM objects WHERE revision = -1;
	DELETE FROM audit WHERE n = -1;
	DELETE FROM key_use WHERE id = '';
	UPDATE sequence SET n = n`

// probeWrites checks whether the database accepts changes, until ctx ends.
func (s *Store) probeWrites(ctx context.Context) {
	for next := writeProbeInterval; ; {
		select {
		case <-ctx.Done():
			return
		case <-time.After(next):
		case <-s.probeNow:
		}
		next = writeProbeInterval
		if s.health.isReadable() { // otherwise the fault is already known
			err := s.inTransaction(ctx, func(tx *txn) { tx.exec(writeProbe) })
			if ctx.Err() != nil {
				return
			}
			s.health.update(&s.health.changes, err)
			s.health.update(&s.health.migration, s.migrationTrouble())
			if s.migrationTrouble() != nil { // the probe is a change, and so tries it again
				next = s.migrationRetry
			}
			if err != nil {
				next = writeProbeRetry
				s.pool.reconnect(ctx)
			}
			select {
			case <-s.probeNow: // caused by this probe itself
			default:
			}
		}
	}
}

package store

import (
	"context"
	"time"
)

// KindNotice is the kind of the messages to the platform about its customers. Each stays until it expires, so that it
// is not sent again. Earlier versions ignore them.
const KindNotice = "notice"

// Swap writes an object that nodes keep for themselves, without an entry in the audit log, if the stored one has the
// revision match. One that has expired at now counts as absent. It returns the current object, also with ErrChanged.
func (s *Store) Swap(ctx context.Context, match int64, o Object, now time.Time) (current Object, err error) {
	err = s.change(ctx, func(tx *txn) {
		o.Revision, current = tx.readNext(o.Kind, o.ID)
		if current.ExpiresMS != 0 && current.ExpiresMS <= now.UnixMilli() {
			current.Body = nil
		}
		if !current.Matches(match) {
			tx.fail(ErrChanged)
			return
		}
		o.UpdatedMS = now.UnixMilli()
		tx.replace(o)
		current = o
	})
	return current, err
}

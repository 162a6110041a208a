package store

import (
	"context"
	"errors"
	"fmt"
	"slices"
)

// ErrDiffers says that two databases have different policies under one name.
var ErrDiffers = errors.New("the other database has another policy of this name")

// Policies returns how many objects operators have set. Bans and bypasses do not count: nodes replicate them.
// Neither do claims, which the next token brings again, nor the zones of months.
func (s *Store) Policies(ctx context.Context) (count int64, err error) {
	const query = "SELECT COUNT(*) FROM objects WHERE body IS NOT NULL AND expires_ms = 0 AND kind NOT IN ($1, $2)"
	err = s.queryRow(ctx, query, []any{KindClaims, KindMonthZones}, &count)
	return count, err
}

// copyBatch is how many rows one transaction of CopyTo writes.
const copyBatch = 200

// CopyTo copies the policies, ledgers, the audit log, certificates and the last uses of keys to another database, which
// nodes may be using.
//
// It returns the number of policies. It overwrites nothing: when the other database has changed or deleted
// one of these policies, the result is ErrDiffers and nothing is copied. It can be repeated after a failure.
func (s *Store) CopyTo(ctx context.Context, to *Store) (int, error) {
	ours, err := s.allObjects(ctx)
	if err != nil {
		return 0, err
	}
	theirs, err := to.allObjects(ctx)
	if err != nil {
		return 0, err
	}
	there := map[[2]string]Object{}
	for _, o := range theirs {
		there[o.key()] = o
	}
	ours = slices.DeleteFunc(ours, func(o Object) bool { return o.Body == nil || o.ExpiresMS > 0 })
	var missing []Object
	var keys []string
	for _, o := range ours {
		switch other, ok := there[o.key()]; {
		case !ok:
			missing = append(missing, o)
		case o.Kind == KindClaims: // the nodes of the other database have seen tokens, too
		case o.Kind == KindMonthZones: // and they count by theirs
		case other.UpdatedMS != o.UpdatedMS || !slices.Equal(other.Body, o.Body):
			return 0, fmt.Errorf("%w: the %s %q", ErrDiffers, o.Kind, o.ID)
		}
		if o.Kind == KindKey {
			keys = append(keys, o.ID)
		}
	}
	if err := s.copyLedgers(ctx, to); err != nil { // before the accounts, for which nodes would begin new ones
		return 0, err
	}
	for part := range slices.Chunk(missing, copyBatch) {
		if err := to.Mirror(ctx, part); err != nil {
			return 0, err
		}
	}
	for part := range slices.Chunk(keys, copyBatch) {
		used, err := s.Used(ctx, part)
		if err == nil {
			err = to.Touch(ctx, used)
		}
		if err != nil {
			return 0, err
		}
	}
	if err := s.copyCertificates(ctx, to); err != nil {
		return 0, err
	}
	return len(ours), s.copyAudit(ctx, to)
}

// allObjects returns all objects of a database that is complete.
func (s *Store) allObjects(ctx context.Context) ([]Object, error) {
	if _, err := s.readHead(ctx, changeID{}); err != nil {
		return nil, err
	}
	return s.objectsAfter(ctx, 0, func(int) {})
}

// copyAudit appends the entries of the audit log that the other database does not have.
func (s *Store) copyAudit(ctx context.Context, to *Store) error {
	type identity struct {
		timeMS                      int64
		requestID, action, kind, id string
	}
	of := func(e *Entry) identity { return identity{e.Time.UnixMilli(), e.RequestID, e.Action, e.Kind, e.ID} }
	ours, err := s.wholeAudit(ctx)
	if err != nil {
		return err
	}
	theirs, err := to.wholeAudit(ctx)
	if err != nil {
		return err
	}
	there := map[identity]bool{}
	for i := range theirs {
		there[of(&theirs[i])] = true
	}
	ours = slices.DeleteFunc(ours, func(e Entry) bool { return there[of(&e)] })
	slices.Reverse(ours)
	for part := range slices.Chunk(ours, copyBatch) {
		if err := to.Record(ctx, part...); err != nil {
			return err
		}
	}
	return nil
}

// wholeAudit returns all entries of the audit log, the newest first.
func (s *Store) wholeAudit(ctx context.Context) (all []Entry, err error) {
	for before := int64(0); ; before = all[len(all)-1].N {
		page, err := s.Audit(ctx, before, pageSize, Filter{})
		all = append(all, page...)
		if err != nil || len(page) < pageSize {
			return all, err
		}
	}
}

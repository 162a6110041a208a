package store

import "context"

// A number does not identify a change: a standby that is promoted, or a restored backup, uses the numbers again that
// it lacks. So a node asks at each poll whether the database still has the last change that it knows, and whether the
// server is the same. Now and then it compares a digest of all objects. Identity and digest are made of columns that
// all versions write.

// changeID is the identity of a change.
type changeID struct {
	Kind      string `json:"kind"`
	ID        string `json:"id"`
	Revision  int64  `json:"revision"`
	UpdatedMS int64  `json:"updated_ms"`
}

func (o *Object) changeID() changeID { return changeID{o.Kind, o.ID, o.Revision, o.UpdatedMS} }

// head is how far the history of the database goes.
type head struct {
	n           int64  // the last number of the sequence
	server      string // differs between servers, and after a restart
	lacksChange bool   // its object has neither this change nor a later one
}

// readHead returns the head and looks for a change, in one statement. It also checks whether the schema is still the
// accepted one.
func (s *Store) readHead(ctx context.Context, known changeID) (h head, err error) {
	var version, clockMS, revision, updatedMS int64
	server := s.byDialect("''", "CAST(EXTRACT(EPOCH FROM pg_postmaster_start_time()) AS TEXT)")
	clock := s.byDialect("0", "CAST(EXTRACT(EPOCH FROM clock_timestamp()) * 1000 AS BIGINT)") // SQLite has none
	text := "SELECT n, (" + versionQuery + "), " + clock + ", " + server + `,
		COALESCE(revision, 0), COALESCE(updated_ms, 0) FROM sequence LEFT JOIN objects ON kind = $1 AND id = $2`
	err = s.queryRow(ctx, text, []any{known.Kind, known.ID}, &h.n, &version, &clockMS, &h.server, &revision, &updatedMS)
	s.noteClock(clockMS)
	h.lacksChange = revision < known.Revision || (revision == known.Revision && updatedMS != known.UpdatedMS)
	switch {
	case err != nil:
		return head{}, err
	case h.n == 0 || version == 0: // for example while a backup is being restored
		return head{}, &databaseError{"it is not complete: the table sequence or sluice_schema is empty", nil}
	case version != s.schema.Load():
		s.schema.Store(0)
		s.probeNow.Send() // it reports the state of the migration
		err = s.call(ctx, false, func(*txn) {})
	}
	return h, err
}

// digest sums up the changes that have made the present objects, without those that expire.
type digest struct {
	objects, revisions, products int64
}

// digestPrime keeps a product of two factors, and the sum of 2³² such remainders, within 63 bits.
const digestPrime = 1<<31 - 1

func (d *digest) add(o *Object) {
	d.objects++
	d.revisions += o.Revision
	d.products += (o.Revision % digestPrime) * (o.UpdatedMS % digestPrime) % digestPrime
}

// storedDigest returns the digest of the database, if that responds and is still at number n.
func (s *Store) storedDigest(ctx context.Context, n int64) (d digest, ok bool) {
	const text = `SELECT (SELECT n FROM sequence), COUNT(*), CAST(COALESCE(SUM(revision), 0) AS BIGINT),
		CAST(COALESCE(SUM((revision % $2) * (updated_ms % $2) % $2), 0) AS BIGINT)
		FROM objects WHERE (SELECT n FROM sequence) = $1 AND body IS NOT NULL AND expires_ms = 0`
	var now int64
	err := s.queryRow(ctx, text, []any{n, int64(digestPrime)}, &now, &d.objects, &d.revisions, &d.products)
	return d, err == nil && now == n
}

// knownDigest returns the digest of the objects as they were read.
func (s *Store) knownDigest() (d digest) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	for o := range s.lastKnown.all {
		if _, held := s.held[o.key()]; !held {
			d.add(o)
		}
	}
	for _, o := range s.held {
		if o.Body != nil {
			d.add(&o)
		}
	}
	return d
}

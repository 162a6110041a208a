package store

import (
	"encoding/json"
	"errors"
	"path/filepath"
	"testing"
	"time"

	"sluice/internal/testkit/long"
)

// TestTheLifeOfACertificate follows two domains of a tenant, of which one is removed a week before the tenant.
func TestTheLifeOfACertificate(t *testing.T) {
	long.Test(t)
	onEachDatabase(t, func(t *testing.T, another func() *Store) {
		s, ctx := another(), t.Context()
		must := func(_ any, err error) {
			if t.Helper(); err != nil {
				t.Fatal(err)
			}
		}
		for _, name := range []string{"old.acme.test", "new.acme.test"} {
			must(s.Put(ctx, atTime(time.Now()), NoRevision, KindDomain, name, json.RawMessage(`{"tenant":"acme"}`)))
			must(s.SetCertificate(ctx, name, json.RawMessage(`"issued"`), []byte("PEM")))
		}
		must(s.SetCertificateState(ctx, "old.acme.test", json.RawMessage(`"state"`)))
		rows, err := s.CertificatesAfter(ctx, 0)
		if err != nil || len(rows) != 2 || string(rows[1].State)+string(rows[1].Issued) != `"state""issued"` {
			t.Fatalf("%+v, %v; want the changed row last, with both parts", rows, err)
		}

		other := open(t, Options{URL: "sqlite://" + filepath.Join(t.TempDir(), "db")})
		must(s.CopyTo(ctx, other))
		if pem, err := other.CertificatePEM(ctx, "new.acme.test"); string(pem) != "PEM" {
			t.Errorf("the copy has %q, %v", pem, err)
		}

		must(s.Put(ctx, atTime(time.Now()), AnyRevision, KindDomain, "old.acme.test", nil))
		weekLater := time.Now().Add(keepCertificate + time.Hour)
		if _, gone, err := removeTenant(ctx, s, atTime(weekLater), AnyRevision, "acme"); err != nil || len(gone) != 1 {
			t.Fatalf("deleted with the tenant: %+v, %v; want its domain", gone, err)
		}
		must(s.Prune(ctx, weekLater, time.Time{}))
		_, old := s.CertificatePEM(ctx, "old.acme.test")
		if _, recent := s.CertificatePEM(ctx, "new.acme.test"); !errors.Is(old, ErrAbsent) || recent != nil {
			t.Errorf("after a week: %v, after a moment: %v; want only the first one pruned", old, recent)
		}
	})
}

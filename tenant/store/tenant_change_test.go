package store

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"testing"
	"time"

	"sluice/internal/must"
	"sluice/internal/testkit/long"
)

// Invariant 4.
func TestTheKeysOfATenantEndWithIt(t *testing.T) {
	long.Test(t)
	onEachDatabase(t, func(t *testing.T, another func() *Store) {
		s, ctx := another(), t.Context()
		key := func(id, tenant string) {
			body, err := json.Marshal(Key{Tenant: tenant, Name: `it's "acme"`})
			if err != nil {
				t.Fatal(err)
			}
			if _, err := s.Put(ctx, by, NoRevision, KindKey, id, body); err != nil {
				t.Fatal(err)
			}
		}
		const odd = `a'c_me%`
		acme := put(t, s, odd, `{"tier":"premium"}`)
		put(t, s, "globex", `{}`)
		key("k1", odd)
		key("k2", odd)
		key("k3", "globex")
		key("k4", "aXc_meX")
		f := follow(t, another())
		f.await(t, `map[a'c_me%:{"tier":"premium"} globex:{} k1:{"id":"","name":"it's \"acme\"","tenant":"a'c_me%"} k2:{"id":"","name":"it's \"acme\"","tenant":"a'c_me%"} `+
			`k3:{"id":"","name":"it's \"acme\"","tenant":"globex"} k4:{"id":"","name":"it's \"acme\"","tenant":"aXc_meX"}]`)
		if now, _, err := removeTenant(ctx, s, by, acme.Revision+1, odd); !errors.Is(err, ErrChanged) || now.Revision != acme.Revision {
			t.Errorf("for another revision: %+v %v", now, err)
		}
		now, keys, err := removeTenant(ctx, s, by, acme.Revision, odd)
		if err != nil || now.Body != nil || len(keys) != 2 || keys[0].ID != "k1" || keys[1].Revision != now.Revision+2 {
			t.Errorf("%+v %+v %v", now, keys, err)
		}
		if _, _, err := removeTenant(ctx, s, by, AnyRevision, odd); !errors.Is(err, ErrAbsent) {
			t.Errorf("again: %v", err)
		}
		record := string(must.JSON(DeletedTenant{[]Deletion{{At: by.Time.UTC().Truncate(time.Millisecond)}}}))
		f.await(t, `map[a'c_me%:`+record+` globex:{} k3:{"id":"","name":"it's \"acme\"","tenant":"globex"} k4:{"id":"","name":"it's \"acme\"","tenant":"aXc_meX"}]`)
		auditLog, err := s.Audit(ctx, 0, 3, Filter{})
		if err != nil {
			t.Fatal(err)
		}
		got := ""
		for _, e := range auditLog {
			got += fmt.Sprint(e.Kind, " ", e.ID, " ", e.After == nil && e.Before != nil, "; ")
		}
		if want := "key k2 true; key k1 true; tenant a'c_me% true; "; got != want {
			t.Errorf("the audit: %s, want %s", got, want)
		}
		// A tenant without settings.
		_, keys, err = removeTenant(ctx, s, by, AnyRevision, "aXc_meX")
		if err != nil || len(keys) != 1 {
			t.Errorf("%+v %v", keys, err)
		}
		f.await(t, `map[a'c_me%:`+record+` aXc_meX:`+record+` globex:{} k3:{"id":"","name":"it's \"acme\"","tenant":"globex"}]`)
	})
}

// removeTenant deletes one tenant. It returns the tenant, and its keys and domains.
func removeTenant(ctx context.Context, s *Store, by Entry, match int64, id string) (Object, []Object, error) {
	changed, err := s.ChangeTenants(ctx, by, []TenantChange{{ID: id, Match: match}})
	if len(changed) == 0 {
		return Object{}, nil, err
	}
	return changed[0], changed[1:], err
}

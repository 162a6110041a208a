package store

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"
)

func TestMirroredObjectsAreDeliveredUntilTheyExpire(t *testing.T) {
	onEachDatabase(t, func(t *testing.T, another func() *Store) {
		s, ctx, now := another(), t.Context(), time.Now()
		f := follow(t, another())
		err := s.Mirror(ctx, []Object{
			{Kind: "ban", ID: "address:192.0.2.7", Body: json.RawMessage(`{"value":{"r":"why"}}`), ExpiresMS: now.Add(time.Hour).UnixMilli()},
			{Kind: "ban", ID: "address:192.0.2.8", Body: json.RawMessage(`{}`), ExpiresMS: now.Add(-time.Hour).UnixMilli()},
		})
		if err != nil {
			t.Fatal(err)
		}
		const one = `map[address:192.0.2.7:{"value":{"r":"why"}}]`
		f.await(t, one)
		follow(t, another()).await(t, one) // a node that starts later does not get expired objects
		if auditLog, err := s.Audit(ctx, 0, 10, Filter{}); err != nil || len(auditLog) != 0 {
			t.Errorf("the audit has it twice: %+v %v", auditLog, err)
		}
		if n, err := s.Prune(ctx, time.Now(), time.Now().Add(-time.Hour)); n != 1 || err != nil {
			t.Errorf("%d rows are taken away, %v; want that of the ban that is over", n, err)
		}
	})
}

// The views for SQL have a column for each property that people know by name.
func TestPoliciesAreReadWithSQL(t *testing.T) {
	onEachDatabase(t, func(t *testing.T, another func() *Store) {
		s, ctx := another(), t.Context()
		for _, o := range []struct{ kind, id, body string }{
			{KindTenant, "acme", `{"name":"Acme","tier":"premium","limit":{"requests":5,"per":"1h"},"notes":"n"}`},
			{KindTenant, "globex", `{"suspended":"unpaid"}`},
			{KindTier, "gold", `{"requests":50000,"per":"1h"}`},
			{KindKey, "k1", `{"name":"ci","tenant":"acme","routes":["export"]}`},
			{KindAddressList, "scanners", `{"action":"deny","networks":["192.0.2.0/24"],"reason":"x"}`},
			{KindSecurityRule, "sql", `{"rule":942100,"route":"items","reason":"x"}`},
			{KindAlertRule, "p99", `{"condition":"off","reason":"x"}`},
		} {
			if _, err := s.Put(ctx, by, AnyRevision, o.kind, o.id, json.RawMessage(o.body)); err != nil {
				t.Fatal(err)
			}
		}
		if err := s.Touch(ctx, map[string]time.Time{"k1": by.Time}); err != nil {
			t.Fatal(err)
		}
		until := time.Now().Add(time.Hour).UnixMilli()
		if err := s.Mirror(ctx, []Object{
			{Kind: "ban", ID: "tenant:acme", Body: json.RawMessage(`{"value":{"r":"why","b":"ann"}}`), ExpiresMS: until},
			{Kind: "ban-auto", ID: "address:192.0.2.7", Body: json.RawMessage(`{"value":{"a":"tarpit","r":"scan"}}`), ExpiresMS: until},
			{Kind: "ban", ID: "tenant:gone", Body: json.RawMessage(`{"entry":""}`), ExpiresMS: until},
			{Kind: "bypass", ID: "b1", Body: json.RawMessage(`{"value":{"route":"export","reason":"incident","by":"ann"}}`), ExpiresMS: until},
		}); err != nil {
			t.Fatal(err)
		}
		for query, want := range map[string]string{
			"SELECT id, tier, status, COALESCE(reason, '') FROM sluice_tenants ORDER BY id":           "[acme premium active ] [globex <nil> suspended unpaid]",
			"SELECT name, requests, per FROM sluice_tiers":                                            "[gold 50000 1h]",
			"SELECT id, tenant, routes FROM sluice_keys WHERE last_used IS NOT NULL":                  `[k1 acme ["export"]]`,
			"SELECT name, action, networks FROM sluice_address_lists":                                 `[scanners deny ["192.0.2.0/24"]]`,
			"SELECT name, CAST(rule AS BIGINT), route, tag FROM sluice_security_rules":                "[sql 942100 items <nil>]",
			"SELECT name, condition FROM sluice_alert_rules":                                          "[p99 off]",
			"SELECT target, source, action, reason, made_by FROM sluice_bans ORDER BY target":         "[address:192.0.2.7 detector tarpit scan <nil>] [tenant:acme operator block why ann]",
			"SELECT id, tenant, route, reason, made_by FROM sluice_bypasses WHERE until > updated_at": "[b1 <nil> export incident ann]",
		} {
			rows, err := s.db.QueryContext(ctx, query)
			if err != nil {
				t.Errorf("%s: %v", query, err)
				continue
			}
			columns, err := rows.Columns()
			if err != nil {
				t.Fatal(err)
			}
			got := ""
			for rows.Next() {
				values, into := make([]any, len(columns)), make([]any, len(columns))
				for i := range values {
					into[i] = &values[i]
				}
				if err := rows.Scan(into...); err != nil {
					t.Fatal(err)
				}
				got += fmt.Sprint(values) + " "
			}
			if err := rows.Err(); err != nil || got != want+" " {
				t.Errorf("%s:\ngot  %s %v\nwant %s", query, got, err, want)
			}
		}
	})
}

package cluster

import (
	"database/sql"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"sluice/conf"
	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
	"sluice/internal/testkit/pgtest"
	"sluice/tenant/auth"
	"sluice/tenant/store"
	"sluice/test/internal/issuers"
)

// TestHundredThousandTenants measures a node with 100,000 tenants and as many API keys: its start, its memory, a page
// of the list, and a change.
func TestHundredThousandTenants(t *testing.T) {
	long.Only(t, "large")
	t.Run("sqlite", func(t *testing.T) {
		file := filepath.Join(t.TempDir(), "sluice.db")
		addTenants(t, "sqlite://"+file, "sqlite", file)
	})
	t.Run("postgres", func(t *testing.T) {
		url := pgtest.Start(t).URL
		addTenants(t, url, "pgx", url)
	})
}

func addTenants(t *testing.T, url, driver, source string) {
	const many = 100_000
	s, err := store.Open(store.Options{URL: url})
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Record(t.Context(), store.Entry{Time: time.Now()}); err != nil { // creates the tables
		t.Fatal(err)
	}
	s.Close()
	db, err := sql.Open(driver, source)
	if err != nil {
		t.Fatal(err)
	}
	tx, err := db.Begin()
	if err != nil {
		t.Fatal(err)
	}
	var rows []any
	insert := func(kind, id string, n int, body any) {
		if body != nil {
			text, err := json.Marshal(body)
			if err != nil {
				t.Fatal(err)
			}
			rows = append(rows, kind, id, n+10, string(text), time.Now().UnixMilli(), "drill")
		}
		if body != nil && len(rows) < 6*500 || len(rows) == 0 {
			return
		}
		var places strings.Builder
		for i := range rows {
			switch {
			case i == 0:
				places.WriteByte('(')
			case i%6 == 0:
				places.WriteString("),(")
			default:
				places.WriteByte(',')
			}
			fmt.Fprintf(&places, "$%d", i+1)
		}
		if _, err := tx.Exec("INSERT INTO objects (kind, id, revision, body, updated_ms, updated_by) VALUES "+places.String()+")", rows...); err != nil {
			t.Fatal(err)
		}
		rows = rows[:0]
	}
	for i := range many {
		insert(store.KindTenant, fmt.Sprintf("tenant-%06d", i), 2*i, store.Tenant{Name: fmt.Sprint("Tenant ", i), Tier: "premium", Limit: &store.Limit{Requests: int64(1000 + i), Per: conf.Period(time.Hour)}})
		id := auth.NewKeyID()
		hash := auth.HashKey(auth.NewKey("slc", id))
		insert(store.KindKey, id, 2*i+1, store.Key{Name: "drill", Tenant: fmt.Sprintf("tenant-%06d", i), Hash: hash[:]})
	}
	insert("", "", 0, nil) // writes the remaining rows
	if _, err := tx.Exec("UPDATE sequence SET n = $1", 2*many+10); err != nil {
		t.Fatal(err)
	}
	if err := tx.Commit(); err != nil {
		t.Fatal(err)
	}
	db.Close()

	vars := map[string]any{"Name": "gw-1", "Store": url, "Issuer": "http://127.0.0.1:9/", "Upstream": "http://127.0.0.1:9"}
	testkit.Sluice(t) // builds the binary before the measurement
	began := time.Now()
	g := testkit.StartGateway(t, strings.Replace(policyConfig, "  issuers: [{issuer: \"{{.Issuer}}\", audience: "+issuers.Audience+"}]\n", "", 1), vars)
	t.Logf("ready after %v", time.Since(began).Round(10*time.Millisecond))
	t.Logf("RSS %d MiB", rss(t, g.PID()))

	most := 0
	ask := func(method, path, body string) time.Duration {
		r, err := http.NewRequestWithContext(t.Context(), method, g.AdminURL+path, strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("Authorization", "Bearer operator-0123456789abcdef")
		began := time.Now()
		resp, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		if resp.StatusCode > 299 {
			t.Fatalf("%s %s: %s", method, path, resp.Status)
		}
		return time.Since(began)
	}
	for _, path := range []string{"/api/v1/tenants", "/api/v1/tenants?sort=-updated", "/api/v1/tenants?q=tenant-099999", "/api/v1/keys?limit=1000"} {
		var took []time.Duration
		for range 7 {
			took = append(took, ask(http.MethodGet, path, ""))
			most = max(most, rss(t, g.PID()))
		}
		slices.Sort(took)
		t.Logf("GET %s: median %v", path, took[3].Round(10*time.Microsecond))
	}
	began = time.Now()
	ask(http.MethodPatch, "/api/v1/tenants/tenant-000001", `{"suspended":"drill"}`)
	wrote := time.Since(began)
	var key struct{ Key string }
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, g.AdminURL+"/api/v1/keys", strings.NewReader(`{"name":"x","tenant":"tenant-000001"}`))
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Authorization", "Bearer operator-0123456789abcdef")
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	if err := json.NewDecoder(resp.Body).Decode(&key); err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	began = time.Now()
	testkit.Eventually(t, testkit.Timeout, func() error {
		r := testkit.NewClient(t, g.URL).Get("/items/1", testkit.Header("X-API-Key", key.Key))
		if r.Status != http.StatusForbidden {
			return fmt.Errorf("status %d", r.Status)
		}
		return nil
	})
	t.Logf("a change takes %v to be written, and is in force %v later", wrote.Round(100*time.Microsecond), time.Since(began).Round(100*time.Microsecond))
	t.Logf("RSS %d MiB at most so far, %d MiB now", most, rss(t, g.PID()))
}

// rss returns the resident memory of a process, in MiB.
func rss(t *testing.T, pid int) int {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		if rest, ok := strings.CutPrefix(line, "VmRSS:"); ok {
			n, err := strconv.Atoi(strings.Fields(rest)[0])
			if err != nil {
				t.Fatal(err)
			}
			return n >> 10
		}
	}
	t.Fatal("no VmRSS")
	return 0
}

package cluster

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
	"sluice/internal/testkit/pgtest"
	"sluice/test/internal/bound"
	"sluice/test/internal/drill"
	"sluice/test/internal/issuers"
)

// Two rounds show that a change reaches all nodes. A long run has so many that the 99th percentile is meaningful.
var spreadRounds, spreadPercentile = long.Size(2, 200), long.Size(50, 99)

// TestPoliciesReachTenNodes measures the time from an operator's request to one node until all ten nodes apply it.
// The promise is one second. A long run checks it for the 99th percentile of many rounds. Otherwise the test only
// checks that each change arrives. The delay of a busy machine is subtracted: the change passes through several
// processes, and none can forward it faster than it answers a simple request.
func TestPoliciesReachTenNodes(t *testing.T) {
	t.Parallel()
	const promised = time.Second
	f := drill.Start(t, drill.Options{Nodes: 10, Partition: "strict", Database: pgtest.Start(t).URL})
	operator, err := os.ReadFile(filepath.Join(f.Nodes[0].Dir, "data/admin.token"))
	if err != nil {
		t.Fatal(err)
	}
	call := func(method, path string, body any, want int) (answer []byte) {
		t.Helper()
		text, err := json.Marshal(body)
		if err != nil {
			t.Fatal(err)
		}
		req, err := http.NewRequest(method, f.Nodes[0].AdminURL+path, bytes.NewReader(text))
		if err != nil {
			t.Fatal(err)
		}
		req.Header.Set("Authorization", "Bearer "+string(bytes.TrimSpace(operator)))
		req.Header.Set("Content-Type", "application/json")
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		if answer, err = io.ReadAll(resp.Body); err != nil || resp.StatusCode != want {
			t.Fatalf("%s %s: %s %v %s", method, path, resp.Status, err, answer)
		}
		return answer
	}
	var key struct{ ID, Key string } // of the current round
	type spread struct {
		name      string
		as        func(tenant string) string // returns the credential; nil: a token
		tier      string
		update    func(tenant string, round int)
		isApplied func(r response, round int) bool
	}
	for _, s := range []spread{
		{
			"a revoked key", func(tenant string) string {
				if err := json.Unmarshal(call("POST", "/api/v1/keys", map[string]string{"tenant": tenant, "name": "measured"}, http.StatusCreated), &key); err != nil {
					t.Fatal(err)
				}
				return key.Key
			}, "",
			func(string, int) { call("DELETE", "/api/v1/keys/"+key.ID, nil, http.StatusNoContent) },
			func(r response, _ int) bool { return r.status == http.StatusUnauthorized },
		}, {
			"a ban", nil, "calm",
			func(tenant string, _ int) {
				call("POST", "/api/v1/bans", map[string]string{"target": "tenant=" + tenant, "for": "1m", "reason": "measured"}, http.StatusCreated)
			},
			func(r response, _ int) bool { return r.status == http.StatusForbidden },
		}, {
			"an emergency bypass", nil, "one",
			func(tenant string, _ int) {
				call("POST", "/api/v1/bypasses", map[string]string{"tenant": tenant, "for": "1m", "reason": "measured"}, http.StatusCreated)
			},
			func(r response, _ int) bool { return r.status == http.StatusOK },
		}, {
			"a limit in the database", nil, "calm",
			func(tenant string, round int) {
				call("PUT", "/api/v1/tenants/"+tenant, map[string]any{"limit": map[string]any{"requests": 1000 + round, "per": "1h"}}, http.StatusCreated)
			},
			func(r response, round int) bool { return r.limit == fmt.Sprint(1000+round) },
		}, {
			"a limit in the file of each node", nil, "calm",
			func(_ string, round int) {
				for _, m := range f.Nodes {
					m.Edit(t, "calm", 2000+round)
				}
			},
			func(r response, round int) bool { return r.limit == fmt.Sprint(2000+round) },
		},
	} {
		t.Run(s.name, func(t *testing.T) {
			var took, own []time.Duration
			for i := range spreadRounds {
				tenant := fmt.Sprintf("t%d-%d", i, len(s.name))
				var bearer string
				if s.as != nil {
					bearer = "Bearer " + s.as(tenant)
					if _, err := awaitAll(f, time.Now(), bearer, func(r response) bool { return r.status == http.StatusOK }); err != nil {
						t.Fatal(err)
					}
				} else {
					bearer = "Bearer " + issuers.Token(t, f.Issuer, issuer.Claims{Tenant: tenant, Tier: s.tier, Subject: "s"})
				}
				testkit.Eventually(t, drill.Patience, func() error { // also uses up the only request of the tier one
					if r, err := ask(f.Nodes[0], bearer); err != nil || r.status != http.StatusOK {
						return fmt.Errorf("%+v, %w", r, err)
					}
					return nil
				})
				for _, m := range f.Nodes {
					if r, err := ask(m, bearer); err != nil || s.isApplied(r, i) {
						t.Fatalf("%s: %+v, %v before the change", m.Name, r, err)
					}
				}
				began := time.Now()
				s.update(tenant, i)
				busy, err := awaitAll(f, began, bearer, func(r response) bool { return s.isApplied(r, i) })
				if err != nil {
					t.Fatal(err)
				}
				took = append(took, time.Since(began))
				own = append(own, took[i]-spreadHops*busy)
			}
			slices.Sort(took)
			slices.Sort(own)
			p50, high, slowest := took[spreadRounds/2], took[spreadRounds*spreadPercentile/100], took[spreadRounds-1]
			t.Logf("%s is in force on all ten nodes after %v (p50), %v (p%d), %v (slowest) of %d", s.name, p50, high, spreadPercentile, slowest, spreadRounds)
			if high := own[spreadRounds*spreadPercentile/100]; high > promised {
				bound.TooSlow(t, "%s is in force after %v (p%d) without the machine's delay, want %v", s.name, high, spreadPercentile, promised)
			}
		})
	}
}

// spreadHops is how many processes a change passes through, one after the other: the node that gets it, the database,
// the first node that reads it, and the last one.
const spreadHops = 4

// awaitAll asks every node until holds returns true for its answer. It returns the time of the slowest answer.
func awaitAll(c *drill.Cluster, began time.Time, bearer string, holds func(response) bool) (slowest time.Duration, err error) {
	errs, took := make([]error, len(c.Nodes)), make([]time.Duration, len(c.Nodes))
	var all sync.WaitGroup
	for i, m := range c.Nodes {
		all.Go(func() {
			for {
				asked := time.Now()
				r, err := ask(m, bearer)
				took[i] = max(took[i], time.Since(asked))
				if err == nil && holds(r) {
					return
				}
				if time.Since(began) > drill.Patience {
					errs[i] = fmt.Errorf("%s still answers %+v, %w after %v", m.Name, r, err, drill.Patience)
					return
				}
				time.Sleep(20 * time.Millisecond) // exact enough, and leaves the processors to the nodes
			}
		})
	}
	all.Wait()
	return slices.Max(took), errors.Join(errs...)
}

// response is a node's answer to one request.
type response struct {
	status int
	limit  string
}

// ask sends one request to a node.
func ask(m *drill.Member, bearer string) (r response, err error) {
	req, err := http.NewRequest(http.MethodGet, m.URL+"/", nil)
	if err != nil {
		return r, err
	}
	req.Header.Set("Authorization", bearer)
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return r, err
	}
	resp.Body.Close()
	return response{resp.StatusCode, resp.Header.Get("X-RateLimit-Limit")}, nil
}

package proxy

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
	"sluice/test/internal/gateways"
)

// TestQuotasAreExact uses up the quota of each tier with many concurrent clients. The service gets exactly as many
// requests as the tier allows. The next answer says when to try again.
func TestQuotasAreExact(t *testing.T) {
	t.Parallel()
	s := gateways.StartFastAPIStack(t)
	for tier, quota := range map[string]int64{"standard": 1000, "premium": 5000, "enterprise": 10000} {
		t.Run(tier, func(t *testing.T) {
			who := s.As(t, issuer.Claims{Tenant: "tenant-" + tier, Tier: tier})
			var passed, refused atomic.Int64
			var wg sync.WaitGroup
			var left atomic.Int64
			left.Store(quota + 50)
			for range 16 {
				wg.Go(func() {
					for left.Add(-1) >= 0 {
						r, err := s.Client.Try("GET", "/api/health", who)
						switch {
						case err != nil:
							t.Error(err)
							return
						case r.Status == 200:
							passed.Add(1)
						case r.Status == 429:
							refused.Add(1)
						default:
							t.Errorf("status %d: %s", r.Status, r.Body)
						}
					}
				})
			}
			wg.Wait()
			if passed.Load() != quota || refused.Load() != 50 {
				t.Errorf("%d passed and %d refused, want %d and 50", passed.Load(), refused.Load(), quota)
			}
			r := s.Client.Get("/api/health", who).Want(429)
			if got := r.Header.Get("X-RateLimit-Limit"); got != strconv.FormatInt(quota, 10) {
				t.Errorf("X-RateLimit-Limit %q", got)
			}
			wait, err := strconv.Atoi(r.Header.Get("Retry-After"))
			if err != nil || wait < 3000 || wait > 3601 {
				t.Errorf("Retry-After %q", r.Header.Get("Retry-After"))
			}
			reset, err := strconv.ParseInt(r.Header.Get("X-RateLimit-Reset"), 10, 64)
			if in := time.Until(time.Unix(reset, 0)); err != nil || in < 50*time.Minute || in > 61*time.Minute {
				t.Errorf("X-RateLimit-Reset %q", r.Header.Get("X-RateLimit-Reset"))
			}
			if p, err := problemOf(r); err != nil || p.Limit != quota || p.RetryAfter != int64(wait) || p.RequestID == "" {
				t.Errorf("problem %+v, %v", p, err)
			}
		})
	}
	admin := s.As(t, issuer.Claims{Tenant: "tenant-standard", Permissions: []string{"platform:admin"}})
	for range 20 {
		s.Client.Get("/api/health", admin).Want(200)
	}
	for range 200 { // more than the 100 of an anonymous caller
		s.Client.Get("/healthz").Want(200)
	}
}

func TestServiceSeesItsTenant(t *testing.T) {
	t.Parallel()
	s := gateways.StartFastAPIStack(t)
	acme, bolt := s.As(t, issuer.Claims{Tenant: "acme", Subject: "auth0|ann"}), s.As(t, issuer.Claims{Tenant: "bolt"})
	var item struct{ ID int }
	s.Client.Post("/api/items", acme, testkit.JSON(map[string]any{"name": "teapot", "price": 25})).Want(201).JSON(&item)
	path := fmt.Sprintf("/api/items/%d", item.ID)
	s.Client.Get(path, acme).Want(200)
	s.Client.Get(path, bolt).Want(404)
	s.Client.Get(path, bolt, testkit.Header("X-Tenant-ID", "acme")).Want(404)
	s.Client.Get(path).Want(401)
	s.Client.Do("DELETE", path, acme).Want(204)

	var echo struct{ Headers [][2]string }
	s.Client.Get("/api/echo", acme, testkit.Header("X-Request-ID", "given-1")).Want(200).JSON(&echo)
	seen := make(map[string]string)
	for _, h := range echo.Headers {
		if _, twice := seen[h[0]]; twice {
			t.Errorf("the service saw %s twice", h[0])
		}
		seen[h[0]] = h[1]
	}
	for name, want := range map[string]string{"x-tenant-id": "acme", "x-auth-subject": "auth0|ann", "x-request-id": "given-1", "x-forwarded-prefix": "/api"} {
		if got := seen[name]; got != want {
			t.Errorf("%s: %q, want %q", name, got, want)
		}
	}
	// The route has a limit in addition to the tenant's.
	for _, want := range []int{200, 200, 429} {
		r := s.Client.Get("/api/items/export", acme).Want(want)
		if p := r.Header.Get("RateLimit-Policy"); !strings.Contains(p, `"tenant";q=1000`) || !strings.Contains(p, `;q=2;w=3600`) {
			t.Errorf("RateLimit-Policy %q", p)
		}
	}
}

func TestServiceFailuresAreDistinguished(t *testing.T) {
	t.Parallel()
	s := gateways.StartFastAPIStack(t)
	acme := s.As(t, issuer.Claims{Tenant: "acme"})
	s.Client.Get("/api/fail?status=503", acme).Want(503)
	r := s.Client.Get("/api/slow?seconds=5", acme).Want(504)
	if p, err := problemOf(r); err != nil || !strings.HasSuffix(p.Type, "/upstream-timeout") {
		t.Errorf("%+v, %v", p, err)
	}
	// A body ends before its Content-Length. The client must not take it for complete.
	if r, err := s.Client.Try("GET", "/api/fail/reset?size=4000", acme); err == nil {
		t.Errorf("a broken body looks complete: %d, %d bytes", r.Status, len(r.Body))
	} else if !errors.Is(err, io.ErrUnexpectedEOF) && !strings.Contains(err.Error(), "EOF") && !strings.Contains(err.Error(), "reset") {
		t.Errorf("unexpected error %v", err)
	}
}

// problemOf decodes an application/problem+json answer.
func problemOf(r *testkit.Response) (p struct {
	Type, Title, Detail string
	Status              int
	RequestID           string `json:"request_id"`
	Limit               int64
	RetryAfter          int64 `json:"retry_after"`
}, err error) {
	if ct := r.Header.Get("Content-Type"); ct != "application/problem+json" {
		return p, fmt.Errorf("content type %q", ct)
	}
	err = json.Unmarshal(r.Body, &p)
	return p, err
}

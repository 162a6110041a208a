package firewall

import (
	"compress/gzip"
	"context"
	"io"
	"net/http"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"unicode"

	"sluice/conf"
	"sluice/internal/memory"
	"sluice/proxy/inflight"
	"sluice/waf/crs"
)

// waiterOf returns a tenant for a letter, and an anonymous address for a digit.
func waiterOf(name rune) crs.Waiter {
	class := memory.Tenant
	if unicode.IsDigit(name) {
		class = memory.Anonymous
	}
	return crs.Waiter{Account: (*memory.Budget)(nil).Account(uint64(name), class)}
}

func gatesWith(slots int) *gates {
	return gatesFor(&conf.WAFEngine{Concurrency: slots, Time: conf.Duration(5 * time.Second)}, nil)
}

// Each character is one inspection of a caller. Those of x, y, 8 and 9 are in the background.
func TestCallersTakeTurns(t *testing.T) {
	many := strings.Repeat("a", inflight.MaxWaiting)
	for _, c := range []struct{ what, arrive, want string }{
		{"tenants", "aaaabbc", "abcabaa"},
		{"a long queue", many + "ab", "ab" + many},
		{"addresses share a turn", "1234aa", "1a2a34"},
		{"addresses take turns", "111112", "112111"},
		{"the background shares a turn", "xy89aa", "xaya89"},
		{"tenants in the background", "xxxxxy", "xxyxxx"},
		{"addresses in the background", "89898x", "89x898"},
		{"an anonymous client beside the background", "88881", "81888"},
	} {
		synctest.Test(t, func(t *testing.T) {
			g := gatesWith(1)
			leave := g.foreground.Enter(waiterOf('z'), time.Time{})
			served := make(chan rune)
			for _, name := range c.arrive {
				gate := &g.foreground
				if strings.ContainsRune("xy89", name) {
					gate = &g.background
				}
				go func() {
					if leave := gate.Enter(waiterOf(name), time.Now().Add(gate.Time)); leave != nil {
						defer leave()
						served <- name
						return
					}
					served <- '!'
				}()
				synctest.Wait()
			}
			leave()
			var got []rune
			for range c.arrive {
				synctest.Wait()
				got = append(got, <-served)
			}
			if string(got) != c.want {
				t.Errorf("%s: %.20s are served as %.20s, want %.20s", c.what, c.arrive, string(got), c.want)
			}
		})
	}
}

func TestOneCallerGetsAllSlotsAndWaitsEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const slots = 40
		g := gatesWith(slots) // a place that a case does not give back is missed by a later one
		for _, name := range "1a1" {
			for i, c := range []struct {
				gate              *crs.Gate
				clientStays, want time.Duration
			}{
				{&g.foreground, time.Hour, 5 * time.Second}, {&g.foreground, time.Second, time.Second},
				{&g.background, time.Hour, 4 * time.Second}, {&g.immediate, time.Hour, 0},
			} {
				ctx, cancel := context.WithTimeout(t.Context(), c.clientStays)
				w, began := waiterOf(name), time.Now()
				w.Request = new(http.Request).WithContext(ctx)
				var taken []func()
				for range slots + 1 {
					if leave := c.gate.Enter(w, began.Add(c.gate.Time)); leave != nil {
						taken = append(taken, leave)
					}
				}
				cancel()
				if waited := time.Since(began); len(taken) != slots || waited != c.want {
					t.Errorf("case %d: %c gets %d of %d slots, and waits %v, want %v", i, name, len(taken), slots, waited, c.want)
				}
				for _, leave := range taken {
					leave()
				}
			}
		}
	})
}

// The request ends while the only slot is taken. Its attack is found afterwards, if there is memory for the wait.
func TestDetectModeWaitsForASlotAndTheRequestDoesNot(t *testing.T) {
	f, rules := compile(t, `{mode: detect, engine: {concurrency: 1}}`)
	const query = "?id=1%27%20UNION%20SELECT%20password%20FROM%20users--"
	for _, c := range []struct {
		what, query, media, content string
		postponed, stream           bool
	}{
		{what: "a small body", media: "application/json", content: attack},
		{what: "a large body", media: "application/json", content: attack + strings.Repeat(" ", 20_000)},
		{what: "JSON under another type", media: "image/png", content: attack},
		{what: "no body", query: query},
		{what: "a picture", query: query, media: "image/png", content: "\x89PNG\r\n\x1a\n"},
		{what: "a call", query: query, media: "application/grpc", content: "\x00\x00\x00\x00\x02\x08\x01"},
		{what: "a postponed request", query: query, postponed: true},
		{what: "a stream", query: query, postponed: true, stream: true},
	} {
		for budgetBytes, waits := range map[int64]bool{8 << 20: true, 64 << 10: false} {
			synctest.Test(t, func(t *testing.T) {
				var budget memory.Budget
				budget.SetMaxSize(budgetBytes)
				req := post(c.content)
				req.HTTP.RequestURI = "/items" + c.query
				req.HTTP.Header.Set("Content-Type", c.media)
				if c.content == "" {
					req.HTTP.Method, req.HTTP.Body, req.HTTP.ContentLength = http.MethodGet, http.NoBody, 0
					req.HTTP.Header.Del("Content-Type")
					req.Body.Open(req.HTTP)
				}
				req.Body.SetAccount(budget.Account(7, memory.Tenant), nil)
				req.MayPostpone = c.postponed

				f := New(f.Options) // its WaitGroup belongs to this bubble
				leave := rules.gates.foreground.Enter(waiterOf('z'), time.Time{})
				var x exchange
				inspection, err := f.InspectRequest(rules.Policy(0, "").Requests, req, &x)
				if c.content != "" {
					_, _ = io.Copy(io.Discard, req.Body.Forward(&x))
				}
				if c.stream {
					inspection = inspection.Hasten(&x)
				}
				if err != nil || inspection == nil {
					t.Fatalf("%s: the inspection has ended with %v and %+v", c.what, err, x.record.WAF)
				}
				if pending := inspection.End(&x); pending != nil && !pending.TryRecord(&x) {
					pending.Then(&x)
				}
				synctest.Wait()
				leave()
				f.Wait()

				if got := x.record.WAF; got == nil || (len(got.Rules) > 0) != waits || (got.Limit == "overload") == waits {
					t.Errorf("%s with a budget of %d bytes: the record is %+v", c.what, budgetBytes, got)
				}
				if waited, held := time.Since(req.Start), budget.Stats().UsedBytes; waited != 0 || held != 0 {
					t.Errorf("%s has waited %v, and still holds %d bytes", c.what, waited, held)
				}
			})
		}
	}
}

func TestABodyWaitsAsItWasSent(t *testing.T) {
	f, rules := compile(t, `{mode: detect, engine: {concurrency: 1}}`)
	const bodies, unpackedBytes = 40, 900_000
	var packed strings.Builder
	w := gzip.NewWriter(&packed)
	_, _ = io.WriteString(w, attack+strings.Repeat(" ", unpackedBytes))
	_ = w.Close()
	liveBytes := func() int {
		var stats runtime.MemStats
		runtime.GC()
		runtime.GC() // empties pools
		runtime.ReadMemStats(&stats)
		return int(stats.HeapAlloc)
	}
	synctest.Test(t, func(t *testing.T) {
		f := New(f.Options) // its WaitGroup belongs to this bubble
		leave := rules.gates.foreground.Enter(waiterOf('z'), time.Time{})
		before := liveBytes()
		var exchanges [bodies]exchange
		for i := range exchanges {
			x, req := &exchanges[i], post(packed.String())
			req.HTTP.Header.Set("Content-Encoding", "gzip")
			inspection, err := f.InspectRequest(rules.Policy(0, "").Requests, req, x)
			if err != nil {
				t.Fatal(err)
			}
			_, _ = io.Copy(io.Discard, req.Body.Forward(x))
			inspection.End(x).Then(x)
			synctest.Wait()
		}
		if held := liveBytes() - before; held > bodies*unpackedBytes/4 {
			t.Errorf("%d waiting bodies of %d bytes hold %d bytes", bodies, packed.Len(), held)
		}
		leave()
		f.Wait()
		for i := range exchanges {
			if got := exchanges[i].record.WAF; got == nil || len(got.Rules) == 0 {
				t.Errorf("body %d has the record %+v, want an attack", i, got)
			}
		}
	})
}

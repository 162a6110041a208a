package login

import (
	"crypto/rand"
	"fmt"
	"runtime"
	"testing"
	"time"

	"sluice/internal/issuer/providertest"
	"sluice/internal/testkit/long"
	"sluice/tenant/login/session"
)

// TestMemoryOfASession measures the live heap of sessions at rest, and of those in use.
func TestMemoryOfASession(t *testing.T) {
	long.Only(t, "large")
	const sessions = 5000
	heap := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	b := start(t, nil)
	b.provider.Change(func(s *providertest.Settings) { s.Claims = map[string]any{"filler": fmt.Sprintf("%0200d", 0)} })
	b.arrives(b.logIn("/"), "/")
	x, c := b.app.open(b.request("GET", "/", ""), time.Now())
	all := make([]*session.Session, sessions)
	before := heap()
	for i := range all {
		r := *x.Record()
		r.Subject, r.IssuerSession = fmt.Sprint("auth0|", i), rand.Text()
		all[i], _, _ = b.app.service.Store.Begin(t.Context(), r, c)
	}
	atRest := heap()
	for _, x := range all {
		b.app.grant(x)
	}
	t.Logf("with %d bytes of tokens, a session has %d bytes at rest and %d in use",
		len(c.Access+c.ID+c.Refresh), (atRest-before)/sessions, (heap()-before)/sessions)
	runtime.KeepAlive(all)
}

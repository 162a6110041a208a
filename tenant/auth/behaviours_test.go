package auth

import (
	"context"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"sluice/internal/callout"
	"sluice/internal/testkit/receivers"
)

func TestKeySetsSurviveWhatIssuersDo(t *testing.T) {
	receivers.Test(t, receivers.User{
		Retry: fetchRetry, Success: `{"keys":[]}`, NoTLSSettings: true, FollowsRedirects: true,
		Open: func(_ *testing.T, url string, _ *callout.TLS) func(context.Context) error {
			s := newKeySource(NewKeyStore(KeyStoreOptions{}), url)
			return func(ctx context.Context) error {
				_, _, err := s.fetch(ctx)
				return err
			}
		},
	})
}

func TestAnIssuerIsLeftAloneForAMinuteAtMost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var requests atomic.Int64
		ks := NewKeyStore(KeyStoreOptions{Client: inProcess(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			requests.Add(1)
			w.Header().Set("Retry-After", "86400")
			w.WriteHeader(http.StatusTooManyRequests)
		}))})
		ks.Use("https://issuer.test" + discoveryPath)
		run(t, ks)
		time.Sleep(59 * time.Second)
		before := requests.Load()
		time.Sleep(2 * time.Second)
		if before != 1 || requests.Load() != 2 {
			t.Errorf("%d requests within 59 s, and %d within 61 s; want 1 and 2", before, requests.Load())
		}
	})
}

package selfservice

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sync/semaphore"

	"sluice/node/admin/api"
)

func TestACallThatGetsNoTurnFailsAfterTwentySeconds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		call := func(h api.Handler) error {
			return h(new(api.Env).NewCall(httptest.NewRecorder(), httptest.NewRequest("GET", "/", nil), "GET /"))
		}
		finish := make(chan struct{})
		running := 0
		search := inTurn(semaphore.NewWeighted(1), func(*api.Call) error {
			running++
			<-finish
			return nil
		})
		go call(search)
		synctest.Wait()

		began := time.Now()
		err := errorForCustomers(call(search))
		waited := time.Since(began)
		if !api.HasStatus(err, http.StatusServiceUnavailable) || waited != 20*time.Second || running != 1 {
			t.Errorf("got %v after %v with %d searches begun, want 503 after 20s with 1", err, waited, running)
		}
		close(finish)
		if err := call(search); err != nil {
			t.Errorf("after the first search has ended: %v", err)
		}
	})
}

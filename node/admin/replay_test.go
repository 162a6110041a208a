package admin

import (
	"fmt"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"sluice/node/admin/api"
)

func TestARepeatedCallGetsTheFirstResponse(t *testing.T) {
	s, _ := newServer(t, new(bool))
	once := func(key, who, method, path, body string) *httptest.ResponseRecorder {
		return with(t, s, method, "/api/v1/"+path, who, body, "Idempotency-Key: "+key, "Prefer: handling=strict, replay")
	}
	const bypass = `{"all":true,"for":"15m","reason":"incident 7"}`

	expect(t, once("a", asOperator, "POST", "bypasses", `{"all":true}`), 422) // a failure leaves the key free
	var wg sync.WaitGroup
	var responses [8]*httptest.ResponseRecorder
	for i := range responses {
		wg.Go(func() { responses[i] = once("a", asOperator, "POST", "bypasses", bypass) })
	}
	wg.Wait()
	replayed := 0
	for _, w := range responses {
		if got, want := expect(t, w, 201), responses[0].Body.String(); got != want {
			t.Errorf("the responses differ:\n%s\n%s", got, want)
		}
		replayed += len(w.Header()[api.ReplayedHeader])
	}
	made := s.tenants.Bypasses.List()
	if replayed != len(responses)-1 || len(made) != 1 {
		t.Fatalf("%d responses were replayed, and there are %d bypasses", replayed, len(made))
	}

	for range 2 {
		expect(t, once("b", asOperator, "DELETE", "bypasses/"+made[0].ID, ""), 204)
	}
	expect(t, once("a", asOperator, "POST", "bypasses", bypass), 201)
	other := expect(t, once("a", asOperator, "POST", "bypasses", strings.Replace(bypass, "15m", "1h", 1)), 409)
	if left := s.tenants.Bypasses.List(); len(left) != 0 || !strings.Contains(other, "first attempt succeeded") {
		t.Errorf("a repeat has brought back %v, and one with other values says %s", left, other)
	}
	expect(t, once("a", asViewer, "POST", "bypasses", bypass), 403)
	if w := once("a", asAdmin, "POST", "bypasses", bypass); w.Header().Get(api.ReplayedHeader) != "" {
		t.Error("an operator got the response of another")
	}
}

func TestOnlyTheLatestResponsesAreKept(t *testing.T) {
	s, _ := newServer(t, new(bool))
	replayed := func(key int) bool {
		w := with(t, s, "POST", "/api/v1/bans", asOperator, `{"target":"192.0.2.1","for":"1h","reason":"x"}`,
			fmt.Sprint("Idempotency-Key: ", key), "Prefer: replay")
		expect(t, w, 201)
		return w.Header().Get(api.ReplayedHeader) != ""
	}
	for key := range 4097 {
		replayed(key)
	}
	if !replayed(1) || replayed(0) {
		t.Error("the responses that are kept are not the last 4,096")
	}
}

package billing

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"testing"

	"sluice/conf"
	"sluice/internal/callout"
	"sluice/internal/testkit/receivers"
	"sluice/tenant/store"
)

func TestBillingSurvivesWhatReceiversDo(t *testing.T) {
	receivers.Test(t, receivers.User{
		Retry: retry,
		Open: func(t *testing.T, url string, given *callout.TLS) func(context.Context) error {
			files := (*conf.ReceiverTLS)(given)
			to := newReceiver(conf.UsageExport{Type: "cloudevents", URL: url, TLS: files}, nil)
			t.Cleanup(to.client.CloseIdleConnections)
			events := []*event{{UsageEvent: store.UsageEvent{ID: "1", Customer: "acme"}}}
			return func(ctx context.Context) error { return deliver(ctx, to, events).failure }
		},
	})
}

func TestBatchesShrinkToWhatTheReceiverTakes(t *testing.T) {
	sizes := make(chan int, 1000)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var list []any
		_ = json.NewDecoder(r.Body).Decode(&list)
		sizes <- len(list)
		if len(list) > 60 {
			w.WriteHeader(http.StatusRequestEntityTooLarge)
		}
	}))
	defer server.Close()
	to := newReceiver(conf.UsageExport{Type: "cloudevents", URL: server.URL}, nil)
	defer to.client.CloseIdleConnections()
	var events []*event
	for i := range 100 {
		events = append(events, &event{UsageEvent: store.UsageEvent{ID: strconv.Itoa(i), Customer: "acme"}})
	}
	deliver(t.Context(), to, events)
	for len(sizes) > 0 {
		<-sizes
	}
	d := deliver(t.Context(), to, events)
	if got := []int{<-sizes, <-sizes, len(sizes)}; !slices.Equal(got, []int{50, 50, 0}) || len(d.results) != 100 {
		t.Errorf("the next requests and the number of further ones: %v; %d events are sent", got, len(d.results))
	}
}

func TestOpenMeterGetsEventsAtTheVersionOfItsURL(t *testing.T) {
	const konnect = "https://eu.api.konghq.com"
	for given, want := range map[string]string{
		"":                                      "https://openmeter.cloud/api/v1/events",
		"http://meter:8888":                     "http://meter:8888/api/v1/events",
		"http://proxy/v3":                       "http://proxy/v3/api/v1/events",
		"http://meter/api/v3/openmeter/events/": "http://meter/api/v3/openmeter/events",
		konnect:                                 konnect + "/v3/openmeter/events",
		konnect + "/v3":                         konnect + "/v3/openmeter/events",
		konnect + "/v3/openmeter/events":        konnect + "/v3/openmeter/events",
	} {
		to := newReceiver(conf.UsageExport{Type: "openmeter", URL: given}, nil)
		if got := to.encode(nil)[0].url; got != want {
			t.Errorf("url %q: events go to %s, want %s", given, got, want)
		}
	}

	// By this, nodes of 0.5.0 recognize the export when it is renamed.
	released := `["openmeter" "` + konnect + `/v3/openmeter/events/api/v1/events" "" "" "" "" ""]`
	to := newReceiver(conf.UsageExport{Type: "openmeter", URL: konnect + "/v3/openmeter/events"}, nil)
	if got, want := targetOf(to), fmt.Sprintf("%x", sha256.Sum256([]byte(released))); got != want {
		t.Errorf("the export's identity is %s, want %s", got, want)
	}
}

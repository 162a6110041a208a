package billing

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strconv"
	"sync"
	"testing"
	"time"
)

// fake stands in for a billing system. It keeps to the vendor's documentation: paths, media types, required members,
// the size of batches, and the response to an event that it has.
type fake struct {
	t   *testing.T
	URL string

	mu       sync.Mutex
	taken    map[string]taken // by id
	arrivals int              // of events that it took or had
	busy     map[string]bool  // customers with a call to Stripe in flight
	// fault returns the status with which a call fails, or 0. With after, it has taken the events.
	fault func() (status int, after bool)
}

type taken struct {
	id, customer, route, served string
	time                        int64
}

// Customers whose events the fake refuses, and for which it returns 500.
const (
	unknownCustomer  = "cus_unknown"
	breakingCustomer = "cus_breaking"
)

func startFake(t *testing.T) *fake {
	f := &fake{t: t, taken: map[string]taken{}, busy: map[string]bool{}, fault: func() (int, bool) { return 0, false }}
	mux := http.NewServeMux()
	mux.HandleFunc("POST /openmeter/api/v1/events", f.openMeter)
	mux.HandleFunc("POST /lago/api/v1/events", f.lago)
	mux.HandleFunc("POST /lago/api/v1/events/batch", f.lago)
	mux.HandleFunc("POST /stripe/v1/billing/meter_events", f.stripe)
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	f.URL = server.URL
	return f
}

func (f *fake) setFault(fault func() (int, bool)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.fault = fault
}

// take takes all events or none. With a status for repeated, it refuses events that it has.
func (f *fake) take(w http.ResponseWriter, r *http.Request, media string, events []taken, repeated int, words string) {
	if r.Header.Get("Authorization") != "Bearer "+token || r.Header.Get("Content-Type") != media || len(events) > 100 {
		f.t.Errorf("%s got %d events with %v", r.URL, len(events), r.Header)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	status, after := f.fault()
	if status != 0 && !after {
		w.Header().Set("Retry-After", "30")
		http.Error(w, "not with "+token, status)
		return
	}
	for _, e := range events {
		had, has := f.taken[e.id]
		switch {
		case e.id == "" || len(e.id) > 100 || e.customer == "" || e.time > time.Now().Unix() || has && had != e:
			f.t.Errorf("%s got %+v, and has %+v", r.URL, e, had)
		case e.customer == unknownCustomer:
			http.Error(w, "no such customer", http.StatusBadRequest)
			return
		case e.customer == breakingCustomer:
			w.WriteHeader(http.StatusInternalServerError)
			return
		case has && repeated != 0:
			f.arrivals++
			http.Error(w, words, repeated)
			return
		}
	}
	for _, e := range events {
		f.taken[e.id] = e
		f.arrivals++
	}
	w.WriteHeader(cmp.Or(status, http.StatusOK))
}

type properties struct {
	Route  string
	Served json.Number
}

func (f *fake) openMeter(w http.ResponseWriter, r *http.Request) {
	var batch []struct {
		SpecVersion, ID, Source, Type, Subject string
		Time                                   time.Time
		Data                                   properties
	}
	if err := json.NewDecoder(r.Body).Decode(&batch); err != nil {
		f.t.Error(err)
	}
	var events []taken
	for _, e := range batch {
		if e.SpecVersion != "1.0" || e.Source == "" || e.Type != "api_usage" {
			f.t.Errorf("not a CloudEvent: %+v", e)
		}
		events = append(events, taken{e.ID, e.Subject, e.Data.Route, e.Data.Served.String(), e.Time.Unix()})
	}
	f.take(w, r, "application/cloudevents-batch+json", events, 0, "")
}

func (f *fake) lago(w http.ResponseWriter, r *http.Request) {
	type event struct {
		ID           string `json:"transaction_id"`
		Subscription string `json:"external_subscription_id"`
		Code         string
		Timestamp    int64
		Properties   properties
	}
	var body struct {
		Event  event
		Events []event
	}
	if err := json.NewDecoder(r.Body).Decode(&body); err != nil {
		f.t.Error(err)
	}
	if r.URL.Path == "/lago/api/v1/events" {
		body.Events = []event{body.Event}
	}
	var events []taken
	for _, e := range body.Events {
		if e.Code != "api_usage" {
			f.t.Errorf("the code is %q", e.Code)
		}
		events = append(events, taken{e.ID, e.Subscription, e.Properties.Route, e.Properties.Served.String(), e.Timestamp})
	}
	f.take(w, r, "application/json", events, http.StatusUnprocessableEntity,
		`{"status":422,"code":"validation_errors","error_details":{"transaction_id":["value_already_exist"]}}`)
}

func (f *fake) stripe(w http.ResponseWriter, r *http.Request) {
	at, _ := strconv.ParseInt(r.PostFormValue("timestamp"), 10, 64)
	e := taken{
		r.PostFormValue("identifier"), r.PostFormValue("payload[stripe_customer_id]"), r.PostFormValue("payload[route]"),
		r.PostFormValue("payload[value]"), at,
	}
	mark := func(busy bool) {
		f.mu.Lock()
		defer f.mu.Unlock()
		if busy && f.busy[e.customer] {
			f.t.Errorf("two calls at once for %s", e.customer)
		}
		f.busy[e.customer] = busy
	}
	mark(true)
	defer mark(false)
	f.take(w, r, "application/x-www-form-urlencoded", []taken{e}, http.StatusBadRequest,
		fmt.Sprintf(`{"error":{"type":"invalid_request_error","message":"An event already exists with identifier %s."}}`, e.id))
}

// served returns the sums of the events, by customer and route.
func (f *fake) served() map[string]int {
	f.mu.Lock()
	defer f.mu.Unlock()
	sums := map[string]int{}
	for _, e := range f.taken {
		n, err := strconv.Atoi(e.served)
		if err != nil {
			f.t.Error(err)
		}
		sums[e.customer+e.route] += n
	}
	return sums
}

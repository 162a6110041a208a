package consumption

// This file imports no package of sluice. It follows what the vendors document.

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync"
	"time"
)

// vendors are Stripe, Lago and OpenMeter behind one http.RoundTripper.
type vendors struct {
	now func() time.Time

	mu            sync.Mutex
	subscriptions map[string]*subscription // by the customer's id at Stripe, which is the subscription's id at Lago
	charges       []charge
	seen          map[string]time.Time // events, by what the vendor knows them by
	// fault is called for each request. It returns the status with which it fails, or 0, or loseResponse.
	fault func() int
}

// loseResponse is a fault: the vendor takes the request, and the connection breaks.
const loseResponse = -1

// subscription has the time in which events are billed. Zero times do not bound it.
type subscription struct{ from, until time.Time }

// charge is a number of an event that a vendor bills.
type charge struct {
	meter, customer, unit string
	time                  time.Time
	nanos                 int64
}

// Meters of the vendors.
const (
	stripeRequests = "stripe requests"
	stripeDollars  = "stripe dollars"
	lagoMeter      = "lago"
	openMeter      = "openmeter"
)

// refusedCustomer is a billing id with a typing error.
const refusedCustomer = "cus typo"

func (v *vendors) RoundTrip(r *http.Request) (*http.Response, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if err := r.Context().Err(); err != nil {
		return nil, err
	}
	w := httptest.NewRecorder()
	fault := v.fault()
	switch path := r.URL.Path; {
	case fault > 0:
		w.WriteHeader(fault)
	case r.Host == "stripe.test":
		v.stripe(w, r)
	case r.Host == "openmeter.test":
		v.openMeter(w, r)
	case strings.HasPrefix(path, "/api/v1/events"):
		v.lago(w, r)
	case v.subscriptions[strings.TrimPrefix(path, "/api/v1/subscriptions/")] == nil:
		http.Error(w, `{"status":404,"error":"Not Found","code":"subscription_not_found"}`, http.StatusNotFound)
	}
	if fault == loseResponse && r.Method == http.MethodPost {
		return nil, errors.New("the connection was reset")
	}
	return w.Result(), nil
}

// bills reports whether an event is billed. Stripe and Lago take the others, too.
func (v *vendors) bills(customer string, at time.Time) bool {
	s := v.subscriptions[customer]
	return s != nil && !at.Before(s.from) && (s.until.IsZero() || !at.After(s.until))
}

// stripe knows an identifier for 24 hours, and takes 15 digits and the times of the last 35 days.
func (v *vendors) stripe(w http.ResponseWriter, r *http.Request) {
	id, customer := r.PostFormValue("identifier"), r.PostFormValue("payload[stripe_customer_id]")
	value := r.PostFormValue("payload[value]")
	seconds, _ := strconv.ParseInt(r.PostFormValue("timestamp"), 10, 64)
	at := time.Unix(seconds, 0)
	switch age := v.now().Sub(at); {
	case age > 35*24*time.Hour || age < -5*time.Minute:
		http.Error(w, "The event timestamp is out of range.", http.StatusBadRequest)
	case len(strings.Trim(strings.ReplaceAll(value, ".", ""), "0")) > 15:
		http.Error(w, "The value can have at most 15 digits.", http.StatusBadRequest)
	case customer == refusedCustomer:
		http.Error(w, "Invalid customer.", http.StatusBadRequest)
	case v.now().Sub(v.seen["stripe "+id]) < 24*time.Hour:
		http.Error(w, "An event already exists with identifier "+id, http.StatusBadRequest)
	default:
		v.seen["stripe "+id] = v.now()
		meter, unit := stripeRequests, servedUnit
		if r.PostFormValue("event_name") == "dollars" {
			meter, unit = stripeDollars, "USD"
		}
		if v.bills(customer, at) {
			v.charges = append(v.charges, charge{meter, customer, unit, at, nanosOf(value)})
		}
	}
}

// numbers are the properties of an event that meters add up.
type numbers struct {
	Served, Cost, Overage json.Number
	Unit, Limit           string
}

func (v *vendors) charge(meter, customer string, at time.Time, n numbers) {
	v.charges = append(v.charges,
		charge{meter, customer, servedUnit, at, nanosOf(n.Served.String())},
		charge{meter, customer, n.Unit, at, nanosOf(n.Cost.String())},
		charge{meter, customer, "overage of " + n.Limit, at, nanosOf(n.Overage.String())})
}

// lago knows an id only within a subscription, and takes a batch as a whole or not at all.
func (v *vendors) lago(w http.ResponseWriter, r *http.Request) {
	type event struct {
		ID           string `json:"transaction_id"`
		Subscription string `json:"external_subscription_id"`
		Timestamp    int64
		Properties   numbers
	}
	var body struct {
		Event  *event
		Events []*event
	}
	if err := json.NewDecoder(r.Body).Decode(&body); err != nil {
		panic(err)
	}
	if body.Event != nil {
		body.Events = append(body.Events, body.Event)
	}
	for _, e := range body.Events {
		_, seen := v.seen["lago "+e.Subscription+" "+e.ID]
		switch {
		case seen:
			http.Error(w, `{"error_details":{"transaction_id":["value_already_exist"]}}`, http.StatusUnprocessableEntity)
			return
		case e.Subscription == refusedCustomer:
			http.Error(w, `{"code":"validation_errors"}`, http.StatusUnprocessableEntity)
			return
		}
	}
	for _, e := range body.Events {
		v.seen["lago "+e.Subscription+" "+e.ID] = v.now()
		if at := time.Unix(e.Timestamp, 0); v.bills(e.Subscription, at) {
			v.charge(lagoMeter, e.Subscription, at, e.Properties)
		}
	}
}

// openMeter takes any subject, and drops an event whose source and id it has.
func (v *vendors) openMeter(w http.ResponseWriter, r *http.Request) {
	var events []struct {
		ID, Source, Subject string
		Time                time.Time
		Data                numbers
	}
	if err := json.NewDecoder(r.Body).Decode(&events); err != nil {
		panic(err)
	}
	for _, e := range events {
		if e.Subject == refusedCustomer {
			http.Error(w, "invalid subject", http.StatusBadRequest)
			return
		}
	}
	for _, e := range events {
		key := fmt.Sprint("openmeter ", e.Source, " ", e.ID)
		if _, seen := v.seen[key]; !seen {
			v.seen[key] = v.now()
			v.charge(openMeter, e.Subject, e.Time, e.Data)
		}
	}
	w.WriteHeader(http.StatusNoContent)
}

package billing

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"sluice/conf"
	"sluice/internal/backoff"
	"sluice/internal/must"
)

// receiver is the API of a billing system.
type receiver struct {
	conf.UsageExport
	client *http.Client

	batch   int           // events in one request
	callers int           // requests at once, never two for one customer
	pause   time.Duration // between the starts of two requests
	// encode returns the request for some events.
	encode func(events []*event) (url, contentType string, body []byte)
	// repeated has the words with which it refuses an event that it has. Without any, it takes such an event.
	repeated []string
}

// callTimeout limits one request.
const callTimeout = 20 * time.Second

func newReceiver(c conf.UsageExport) *receiver {
	r := &receiver{UsageExport: c, batch: 100, callers: 1, client: &http.Client{
		Timeout: callTimeout,
		// Go would follow some redirects with a GET, whose success says nothing about the events.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}
	switch c.Type {
	case "cloudevents":
		r.encode = r.cloudEvents
	case "openmeter":
		r.URL = base(c.URL, "https://openmeter.cloud", "/api/v1/events") + "/api/v1/events"
		r.encode = r.cloudEvents
	case "lago":
		r.URL = base(c.URL, "https://api.getlago.com", "/api/v1/events/batch") + "/api/v1/events"
		r.encode = r.lagoEvents
		r.repeated = []string{"value_already_exist"}
	case "stripe":
		// Stripe allows 1,000 calls a second, 25 in a sandbox, and one at a time for a customer and meter. The
		// account may have other meters and other callers.
		r.URL = base(c.URL, "https://api.stripe.com", "/v1/billing/meter_events") + "/v1/billing/meter_events"
		r.encode = r.stripeEvent
		r.repeated = []string{"already exists with identifier", "duplicate_meter_event"}
		r.batch = 1
		r.callers = 32
		r.pause = time.Second / 200
		if strings.Contains(c.Token.Reveal(), "_test_") {
			r.pause = time.Second / 20
		}
	}
	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.MaxIdleConnsPerHost = r.callers
	r.client.Transport = transport
	return r
}

// base returns the address of a receiver without the start of path, which people copy from its manual.
func base(given, cloud, path string) string {
	address := strings.TrimSuffix(cmp.Or(given, cloud), "/")
	for ; path != ""; path = path[:strings.LastIndexByte(path, '/')] {
		if before, found := strings.CutSuffix(address, path); found && !strings.HasSuffix(before, "/") {
			return before
		}
	}
	return address
}

func (r *receiver) cloudEvents(events []*event) (string, string, []byte) {
	list := make([]map[string]any, len(events))
	for i, e := range events {
		list[i] = map[string]any{
			"specversion": "1.0", "id": e.id, "source": "sluice", "type": r.Event, "subject": e.customer,
			"time": time.Unix(e.Time, 0).UTC(), "datacontenttype": "application/json", "data": &e.Data,
		}
	}
	return r.URL, "application/cloudevents-batch+json", must.JSON(list)
}

func (r *receiver) lagoEvents(events []*event) (string, string, []byte) {
	list := make([]map[string]any, len(events))
	for i, e := range events {
		list[i] = map[string]any{
			"transaction_id": e.id, "external_subscription_id": e.customer, "code": r.Event, "timestamp": e.Time,
			"properties": &e.Data,
		}
	}
	if len(list) == 1 { // only this call says in all versions that it has an event
		return r.URL, "application/json", must.JSON(map[string]any{"event": list[0]})
	}
	return r.URL + "/batch", "application/json", must.JSON(map[string]any{"events": list})
}

// stripeEvent sends no Idempotency-Key: Stripe would repeat a failure for as long as it knows the key.
func (r *receiver) stripeEvent(events []*event) (string, string, []byte) {
	e := events[0]
	form := url.Values{
		"event_name": {r.Event}, "identifier": {e.id}, "timestamp": {strconv.FormatInt(e.Time, 10)},
		"payload[stripe_customer_id]": {e.customer}, "payload[value]": {e.Data.value(r.Value).String()},
	}
	for name, value := range map[string]string{"key": e.Data.Key, "route": e.Data.Route, "endpoint": e.Data.Endpoint} {
		if value != "" {
			form.Set("payload["+name+"]", value)
		}
	}
	return r.URL, "application/x-www-form-urlencoded", []byte(form.Encode())
}

// responseError is a response that reports no success.
type responseError struct {
	status     int
	text       string
	retryAfter time.Duration
}

func (e *responseError) Error() string {
	return strings.TrimSpace(fmt.Sprintf("it returned %d %s", e.status, e.text))
}

// isRefusal reports whether the receiver works, and does not want these events.
func (e *responseError) isRefusal() bool {
	return e.status == http.StatusBadRequest || e.status == http.StatusRequestEntityTooLarge ||
		e.status == http.StatusUnprocessableEntity
}

// post sends some events in one request. It returns nil when the receiver has them all.
func (r *receiver) post(ctx context.Context, events []*event) error {
	address, contentType, body := r.encode(events)
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, address, bytes.NewReader(body))
	if err != nil {
		return errors.Unwrap(err) // without the URL, whose query may be secret
	}
	request.Header.Set("Content-Type", contentType)
	request.Header.Set("User-Agent", "sluice")
	token := r.Token.Reveal()
	if token != "" {
		request.Header.Set("Authorization", "Bearer "+token)
	}
	response, err := r.client.Do(request)
	if err != nil {
		return errors.Unwrap(err)
	}
	defer response.Body.Close()
	content, _ := io.ReadAll(io.LimitReader(response.Body, 256<<10)) // the status decides
	if response.StatusCode/100 == 2 {
		return nil
	}
	text := strings.Join(strings.Fields(string(content)), " ")
	if token != "" {
		text = strings.ReplaceAll(text, token, "[redacted]")
	}
	failure := &responseError{
		status:     response.StatusCode,
		text:       fmt.Sprintf("%.300s", text),
		retryAfter: backoff.RetryAfter(response.Header, time.Now()),
	}
	for _, words := range r.repeated {
		if len(events) == 1 && failure.isRefusal() && strings.Contains(text, words) {
			return nil
		}
	}
	return failure
}

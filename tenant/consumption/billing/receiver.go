package billing

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"sluice/conf"
	"sluice/internal/callout"
	"sluice/internal/must"
	"sluice/telemetry/usage"
)

// receiver is the API of a billing system.
type receiver struct {
	conf.UsageExport
	client *http.Client
	// v3URL takes the events of OpenMeter in place of URL, which still identifies the export; "": URL takes them.
	v3URL string

	batch   int           // events in one request, at most
	fits    callout.Batch // how many of these it takes in time; during a delivery, guarded by its mutex
	callers int           // requests at once, never two for one customer
	pause   time.Duration // between the starts of two requests
	// encode returns the requests for some events.
	encode func(events []*event) []request
	// repeated has the words with which it refuses an event that it has. Without any, it takes such an event.
	repeated []string
	// remembers is how long it recognizes an event that it has; 0: for as long as events are tried.
	remembers time.Duration
}

// request is a POST to a receiver.
type request struct {
	url, contentType string
	body             []byte
}

// callTimeout limits one request.
const callTimeout = 20 * time.Second

// newReceiver returns the receiver of an export. Without a transport, it has connections of its own.
func newReceiver(c conf.UsageExport, transport http.RoundTripper) *receiver {
	r := &receiver{UsageExport: c, batch: 100, callers: 1}
	switch c.Type {
	case "cloudevents":
		r.encode = r.cloudEvents
	case "openmeter":
		r.URL = base(c.URL, "https://openmeter.cloud", "/api/v1/events") + "/api/v1/events"
		r.v3URL = openMeterV3(c.URL)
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
		r.remembers = 23 * time.Hour // it promises 24
		r.batch = 1
		r.callers = 32
		r.pause = time.Second / 200
		if strings.Contains(c.Token.Reveal(), "_test_") {
			r.pause = time.Second / 20
		}
	}
	// It follows no redirect: Go would follow some with a GET, whose success says nothing about the events.
	r.client = callout.NewClient(callout.Options{TLS: callout.TLS(c.TLS.OrZero()), Conns: r.callers})
	if transport != nil {
		r.client.Transport = transport
	}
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

// openMeterV3 returns the URL for events in version 3 of OpenMeter's API, if the address is that URL or a part of it at
// Kong's managed service. Otherwise it returns "", because /v3 could be the prefix of a proxy.
func openMeterV3(given string) string {
	const path = "/v3/openmeter/events"
	address := base(given, "", path) + path
	if address == strings.TrimSuffix(given, "/") || strings.HasSuffix(address, ".api.konghq.com"+path) {
		return address
	}
	return ""
}

func (r *receiver) cloudEvents(events []*event) []request {
	list := make([]map[string]any, len(events))
	for i, e := range events {
		list[i] = map[string]any{
			"specversion": "1.0", "id": e.ID, "source": "sluice", "type": r.Event, "subject": e.Customer,
			"time": time.Unix(e.Stamp, 0).UTC(), "datacontenttype": "application/json", "data": &e.Data,
		}
	}
	return []request{{cmp.Or(r.v3URL, r.URL), "application/cloudevents-batch+json", must.JSON(list)}}
}

func (r *receiver) lagoEvents(events []*event) []request {
	list := make([]map[string]any, len(events))
	for i, e := range events {
		list[i] = map[string]any{
			"transaction_id": e.ID, "external_subscription_id": e.Customer, "code": r.Event, "timestamp": e.Stamp,
			"properties": &e.Data,
		}
	}
	if len(list) == 1 { // only this call reports a duplicate in all versions
		return []request{{r.URL, "application/json", must.JSON(map[string]any{"event": list[0]})}}
	}
	return []request{{r.URL + "/batch", "application/json", must.JSON(map[string]any{"events": list})}}
}

// stripeEvent sends no Idempotency-Key: Stripe would repeat a failure for as long as it knows the key.
func (r *receiver) stripeEvent(events []*event) []request {
	e := events[0]
	form := url.Values{
		"event_name": {r.Event}, "timestamp": {strconv.FormatInt(e.Stamp, 10)},
		"payload[stripe_customer_id]": {e.Customer},
	}
	for name, value := range map[string]string{"key": e.Data.Key, "route": e.Data.Route, "endpoint": e.Data.Endpoint} {
		if value != "" {
			form.Set("payload["+name+"]", value)
		}
	}
	var requests []request
	for i, part := range splitDigits(e.Data.value(r.Value)) {
		form.Set("identifier", e.ID+strings.Repeat("-", i))
		form.Set("payload[value]", part.String())
		requests = append(requests, request{r.URL, "application/x-www-form-urlencoded", []byte(form.Encode())})
	}
	return requests
}

// stripeDigits is the largest number of significant digits in a value.
const stripeDigits = 15

// splitDigits returns amounts that Stripe takes, and whose sum is a.
func splitDigits(a usage.Amount) []usage.Amount {
	if len(strings.Trim(strings.Replace(a.String(), ".", "", 1), "0")) <= stripeDigits {
		return []usage.Amount{a}
	}
	const million = 1_000_000
	low := a.Whole % million
	return []usage.Amount{{Whole: a.Whole - low}, {Whole: low, Nanos: a.Nanos}}
}

// responseError is a response that reports no success.
type responseError struct {
	status int
	text   string
}

func (e *responseError) Error() string {
	return strings.TrimSpace(fmt.Sprintf("it returned %d %.300s", e.status, e.text))
}

// isRefusal reports whether the receiver works, and does not want these events.
func (e *responseError) isRefusal() bool {
	return e.status == http.StatusBadRequest || e.status == http.StatusRequestEntityTooLarge ||
		e.status == http.StatusUnprocessableEntity
}

// mayHaveTaken reports whether the receiver may have the events of a request that has failed with err.
func mayHaveTaken(err error) bool {
	if response, ok := errors.AsType[*responseError](err); ok {
		return response.status >= http.StatusInternalServerError
	}
	return !callout.NotSent(err)
}

// post sends some events. It returns nil when the receiver has them all.
func (r *receiver) post(ctx context.Context, events []*event) error {
	for i, one := range r.encode(events) {
		err := r.call(ctx, http.MethodPost, one)
		switch {
		case err == nil, len(events) == 1 && r.isRepetition(err):
		case i > 0:
			partial := errors.New("it has taken only a part of an event: " + err.Error()) // so it is no refusal
			return callout.Later(partial, retry.Asked(err))
		default:
			return err
		}
	}
	return nil
}

// isRepetition reports whether err means that the receiver has the event already.
func (r *receiver) isRepetition(err error) bool {
	response, ok := errors.AsType[*responseError](err)
	if !ok || !response.isRefusal() {
		return false
	}
	return slices.ContainsFunc(r.repeated, func(words string) bool { return strings.Contains(response.text, words) })
}

// errNoSubscription means that Lago has no subscription with an id.
var errNoSubscription = errors.New("no subscription has the id of the tenant")

// findSubscription returns nil if Lago has, or has had, a subscription with this id. Lago returns 200 for an event
// of a subscription that it does not have, and never bills it.
func (r *receiver) findSubscription(ctx context.Context, id string) error {
	address := strings.TrimSuffix(r.URL, "/events") + "/subscriptions/" + url.PathEscape(id)
	for _, status := range []string{"active", "terminated"} {
		err := r.call(ctx, http.MethodGet, request{url: address + "?status=" + status})
		response, responded := errors.AsType[*responseError](err)
		if !responded || !strings.Contains(response.text, "subscription_not_found") {
			return err
		}
	}
	return errNoSubscription
}

// call sends one request, and returns nil for a response with 2xx.
func (r *receiver) call(ctx context.Context, method string, content request) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	token := r.Token.Reveal()
	response, err := callout.Request{
		Method: method, URL: content.url, ContentType: content.contentType, Body: content.body, Token: token,
	}.Send(ctx, r.client, 256<<10)
	if err != nil || response.StatusCode/100 == 2 { // the status decides, also if the body cannot be read
		return err
	}
	text := strings.Join(strings.Fields(string(response.Body)), " ")
	if token != "" {
		text = strings.ReplaceAll(text, token, "[redacted]")
	}
	return callout.Later(&responseError{status: response.StatusCode, text: text}, response.RetryAfter)
}

package apiserver

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/url"
	"time"

	"sluice/internal/backoff"
	"sluice/internal/wait"
	"sluice/kube/object"
)

// EventType says what an [Event] is.
type EventType uint8

const (
	Listed    EventType = iota // Objects are all objects of the kind
	Changed                    // Objects has one that is new or changed
	Deleted                    // Objects has one that is gone
	Connected                  // changes arrive
	Failed                     // changes do not arrive, because of Err
	Unknown                    // the API server has no such kind: its CustomResourceDefinition is missing
	Skipped                    // an object cannot be read, because of Err
)

// Event is news about one kind.
type Event struct {
	Kind    *object.Kind
	Type    EventType
	Objects []object.Object
	Err     error
}

const (
	pageSize = 500
	// watchTime is the least time after which a watch is renewed.
	watchTime = 5 * time.Minute
	// unknownInterval is how often a missing kind is asked for.
	unknownInterval = 5 * time.Second
	// saturatedFailures is a number of failures after which retryBackoff is at its maximum.
	saturatedFailures = 6
)

// retryBackoff is the delay after a failure. It stays short, because pods come and go meanwhile.
var retryBackoff = backoff.Exponential{Min: 100 * time.Millisecond, Max: 2 * time.Second}

// Follow lists the objects of a kind and then watches them, until ctx ends. After a failure it goes on where it was,
// or lists again if the API server has forgotten that point. report may block.
func (c *Client) Follow(ctx context.Context, k *object.Kind, report func(Event)) {
	f := follower{client: c, kind: k, report: report}
	for failures := 1; ; failures++ {
		began := time.Now()
		err := f.listAndWatch(ctx)
		if time.Since(began) > retryBackoff.Max {
			failures = 1
		}
		delay := retryBackoff.After(failures)
		switch status := Status(err); {
		case ctx.Err() != nil:
			return
		case err == nil:
		case status == http.StatusGone, status == http.StatusGatewayTimeout: // the version is too old, or too new
			f.version = ""
		case status == http.StatusNotFound:
			f.version = ""
			delay = unknownInterval
			failures = saturatedFailures
			report(Event{Kind: k, Type: Unknown})
		default:
			report(Event{Kind: k, Type: Failed, Err: err})
		}
		if wait.Sleep(ctx, backoff.Jitter(delay)) != nil {
			return
		}
	}
}

type follower struct {
	client  *Client
	kind    *object.Kind
	report  func(Event)
	version string // up to which changes are reported; "": a list is needed
}

func (f *follower) get(query string) Request {
	return Request{Method: http.MethodGet, Path: f.kind.Path() + "?" + query + "&" + f.kind.Query}
}

func (f *follower) listAndWatch(ctx context.Context) error {
	if f.version == "" {
		if err := f.list(ctx); err != nil {
			return err
		}
	}
	return f.watch(ctx)
}

func (f *follower) list(ctx context.Context) error {
	var all []object.Object
	for next := ""; ; {
		var page struct {
			Metadata struct{ ResourceVersion, Continue string }
			Items    []json.RawMessage
		}
		query := fmt.Sprintf("limit=%d&continue=%s", pageSize, url.QueryEscape(next))
		if err := f.client.Do(ctx, f.get(query), &page); err != nil {
			return err
		}
		for _, text := range page.Items {
			if o, ok := f.decode(text); ok {
				all = append(all, o)
			}
		}
		next = page.Metadata.Continue
		if next == "" {
			f.version = page.Metadata.ResourceVersion
			f.report(Event{Kind: f.kind, Type: Listed, Objects: all})
			return nil
		}
	}
}

// decode reads an object. If a field has an unexpected type, ok is false, and o has the others.
func (f *follower) decode(text []byte) (o object.Object, ok bool) {
	o = f.kind.New()
	err := json.Unmarshal(text, o)
	if err != nil {
		f.report(Event{Kind: f.kind, Type: Skipped, Err: fmt.Errorf("%s: %w", o.Metadata().Key(f.kind), err)})
	}
	return o, err == nil
}

// watch reports changes until the API server ends the watch.
func (f *follower) watch(ctx context.Context) error {
	limit := watchTime + rand.N(watchTime)
	ctx, cancel := context.WithTimeout(ctx, limit+requestTimeout)
	defer cancel()
	query := fmt.Sprintf("watch=true&allowWatchBookmarks=true&timeoutSeconds=%d&resourceVersion=%s",
		int(limit.Seconds()), url.QueryEscape(f.version))
	body, err := f.client.open(ctx, f.get(query))
	if err != nil {
		return err
	}
	defer body.Close()
	f.report(Event{Kind: f.kind, Type: Connected})
	for events := json.NewDecoder(body); ; {
		var e struct {
			Type   string
			Object json.RawMessage
		}
		err := events.Decode(&e)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if e.Type == "ERROR" {
			refusal := new(statusError)
			return errors.Join(refusal, json.Unmarshal(e.Object, refusal))
		}
		o, ok := f.decode(e.Object)
		f.version = o.Metadata().ResourceVersion
		switch {
		case e.Type == "BOOKMARK":
		case e.Type == "DELETED" || !ok:
			f.report(Event{Kind: f.kind, Type: Deleted, Objects: []object.Object{o}})
		default:
			f.report(Event{Kind: f.kind, Type: Changed, Objects: []object.Object{o}})
		}
	}
}

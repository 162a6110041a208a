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
	"sluice/node/kube/object"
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
)

// Event is news about one kind.
type Event struct {
	Kind    *object.Kind
	Type    EventType
	Objects []object.Object
	Err     error
}

const (
	// watchTime is the least time after which a watch is renewed.
	watchTime = 5 * time.Minute
	// unknownInterval is how often a missing kind is asked for.
	unknownInterval = 5 * time.Second
	// tooLargeInterval is how often a kind is listed whose objects are beyond a limit.
	tooLargeInterval = 30 * time.Second
	// saturatedFailures is a number of failures after which retryBackoff is at its maximum.
	saturatedFailures = 6
)

// retryBackoff is the delay after a failure. It stays short, because pods come and go meanwhile.
var retryBackoff = backoff.Exponential{Min: 100 * time.Millisecond, Max: 2 * time.Second}

// Follow lists the objects of a kind and then watches them, until ctx ends. After a failure it goes on where it was,
// or lists again if the API server has forgotten that point. report may block.
func (c *Client) Follow(ctx context.Context, k *object.Kind, budget *Budget, report func(Event)) {
	f := follower{client: c, kind: k, report: report, budget: budget, sizes: map[object.Key]int64{}}
	for failures := 1; ; failures++ {
		began := time.Now()
		err := f.listAndWatch(ctx)
		if time.Since(began) > retryBackoff.Max {
			failures = 1
			f.relists = 0
		}
		delay := retryBackoff.After(failures)
		switch status := Status(err); {
		case ctx.Err() != nil:
			return
		case err == nil && f.hasUnread: // there may be room for them now
			f.version = ""
		case err == nil:
		case errors.Is(err, errTooLarge):
			f.version = ""
			delay = tooLargeInterval
			report(Event{Kind: k, Type: Failed, Err: err})
		case f.version != "" && (status == http.StatusGone || isVersionTooNew(err)): // a list that fails is a failure
			f.version = ""
			f.relists++
			if f.relists > 1 {
				report(Event{Kind: k, Type: Failed, Err: err})
			}
		case status == http.StatusNotFound:
			f.version = ""
			delay = unknownInterval
			failures = saturatedFailures
			report(Event{Kind: k, Type: Unknown})
		default:
			report(Event{Kind: k, Type: Failed, Err: err})
		}
		if wait.Sleep(ctx, max(backoff.Jitter(delay), RetryAfter(err))) != nil {
			return
		}
	}
}

type follower struct {
	client  *Client
	kind    *object.Kind
	report  func(Event)
	version string // up to which changes are reported; "": a list is needed
	relists int    // in a row, for watches that have ended with an error at once

	budget    *Budget
	sizes     map[object.Key]int64 // what the objects have taken of it
	hasUnread bool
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
	f.forgetAll()
	var all []object.Object
	version, err := f.client.list(ctx, selection{kind: f.kind}, func(item []byte) error {
		o, err := f.decode(item)
		all = append(all, o)
		return err
	})
	if err != nil {
		f.forgetAll() // so that the other kinds have room
		return err
	}
	f.version = version
	f.report(Event{Kind: f.kind, Type: Listed, Objects: all})
	return nil
}

// watch reports changes until the API server ends the watch.
func (f *follower) watch(ctx context.Context) error {
	limit := watchTime + rand.N(watchTime)
	ctx, cancel := context.WithTimeout(ctx, limit+requestTimeout)
	defer cancel()
	query := fmt.Sprintf("watch=true&allowWatchBookmarks=true&timeoutSeconds=%d&resourceVersion=%s",
		int(limit.Seconds()), url.QueryEscape(f.version))
	body, err := f.client.open(ctx, selection{kind: f.kind}.request(query))
	if err != nil {
		return err
	}
	defer body.Close()
	f.report(Event{Kind: f.kind, Type: Connected})
	for events := newValueReader(body); ; {
		var e struct {
			Type   string
			Object json.RawMessage
		}
		err := events.next(&e)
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
		if err := f.handle(e.Type, e.Object); err != nil {
			return err
		}
	}
}

// handle reports an event of a watch.
func (f *follower) handle(eventType string, text []byte) error {
	if eventType == "BOOKMARK" || eventType == "DELETED" {
		o := f.kind.New()
		*o.Metadata() = identify(text)
		f.version = o.Metadata().ResourceVersion
		if eventType == "DELETED" {
			_, _ = f.count(o.Metadata().Key(f.kind), 0) // less is never too much
			f.report(Event{Kind: f.kind, Type: Deleted, Objects: []object.Object{o}})
		}
		return nil
	}
	o, err := f.decode(text)
	if err != nil {
		return err
	}
	f.version = o.Metadata().ResourceVersion
	f.report(Event{Kind: f.kind, Type: Changed, Objects: []object.Object{o}})
	return nil
}

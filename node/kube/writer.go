package kube

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"sluice/node/kube/apiserver"
	"sluice/node/kube/object"
	"sluice/node/kube/translate"
)

const (
	// batchSize is how many writes are sent before the rest is computed again, from newer objects.
	batchSize = 128
	// parallelWrites is how many are in flight at once.
	parallelWrites = 4
)

// leadership is the outcome of an attempt to hold the Lease.
type leadership struct {
	leading bool
	err     error
}

// writer writes status and Services while this node leads, one batch at a time. It belongs to the controller's
// goroutine, which never waits for the API server.
type writer struct {
	client *apiserver.Client
	log    *slog.Logger
	done   chan error // gets the first error of a batch, or nil

	leading  bool
	due      bool                  // something may have to be written
	busy     bool                  // a batch is in flight
	sent     map[object.Key]string // versions for which a write was sent; it is not repeated before the next retry
	failed   bool                  // since the last retry
	paused   time.Time             // until when the API server wants no writes
	err      error
	leaseErr error
}

func (w *writer) lead(l leadership) {
	w.leaseErr = nil
	if l.err != nil {
		w.leaseErr = fmt.Errorf("the Lease: %w", l.err)
	}
	if l.leading != w.leading {
		w.leading = l.leading
		w.due = true
		w.err = nil
		w.log.Info("the writer of status in Kubernetes has changed", "this_node", l.leading)
	}
}

// objectChanged allows a new write of the object.
func (w *writer) objectChanged(key object.Key) {
	delete(w.sent, key)
	w.due = true
}

// retry lets writes be repeated whose objects have not changed since.
func (w *writer) retry() {
	if !w.failed {
		w.err = nil
	}
	w.failed = false
	if len(w.sent) > 0 {
		w.due = true
	}
	w.sent = map[object.Key]string{}
}

// start sends the next batch, if there is one. Its outcome arrives in w.done.
func (w *writer) start(ctx context.Context, workers *sync.WaitGroup, result *translate.Result) {
	if !w.leading || !w.due || w.busy || time.Now().Before(w.paused) {
		return
	}
	batch := w.nextBatch(result)
	w.due = len(batch) == batchSize
	if len(batch) == 0 {
		return
	}
	w.busy = true
	workers.Go(func() { w.done <- sendBatch(ctx, w.client, batch) })
}

// nextBatch returns writes that were not sent yet, and marks them as sent.
func (w *writer) nextBatch(result *translate.Result) []translate.Write {
	var batch []translate.Write
	for write := range result.Writes(time.Now()) {
		if version, sent := w.sent[write.Key]; sent && version == write.Version {
			continue
		}
		w.sent[write.Key] = write.Version
		batch = append(batch, write)
		if len(batch) == batchSize {
			break
		}
	}
	return batch
}

// sendBatch sends the writes, and returns the first error. If the API server asks for a pause, it leaves out the rest
// and returns that error.
func sendBatch(ctx context.Context, client *apiserver.Client, batch []translate.Write) error {
	ctx, pause := context.WithCancelCause(ctx)
	defer pause(nil)
	var group errgroup.Group
	group.SetLimit(parallelWrites)
	for _, write := range batch {
		group.Go(func() error {
			err := client.Do(ctx, write.Request, nil)
			status := apiserver.Status(err)
			// After a conflict or a deletion, the newer object arrives by its watch.
			if err == nil || status == http.StatusConflict || status == http.StatusNotFound {
				return nil
			}
			err = fmt.Errorf("write %s: %w", write.Key, err)
			if apiserver.RetryAfter(err) > 0 {
				pause(err)
			}
			return err
		})
	}
	err := group.Wait()
	return cmp.Or(context.Cause(ctx), err)
}

func (w *writer) finish(err error) {
	w.busy = false
	if err != nil {
		w.err = err
		w.failed = true
		w.paused = time.Now().Add(apiserver.RetryAfter(err))
	}
}

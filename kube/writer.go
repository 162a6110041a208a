package kube

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"sluice/kube/apiserver"
	"sluice/kube/object"
	"sluice/kube/translate"
)

const (
	// batchSize is how many writes are sent before the rest is computed again, from newer objects.
	batchSize = 128
	// parallelWrites is how many are under way at once.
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
	busy     bool                  // a batch is under way
	sent     map[object.Key]string // versions for which a write was sent; it is not repeated before the next retry
	failed   bool                  // since the last retry
	err      error
	leaseErr error
}

func (w *writer) lead(l leadership) {
	if w.leaseErr = nil; l.err != nil {
		w.leaseErr = fmt.Errorf("the Lease: %w", l.err)
	}
	if l.leading != w.leading {
		w.leading, w.due, w.err = l.leading, true, nil
		w.log.Info("the writer of status in Kubernetes has changed", "this_node", l.leading)
	}
}

// note is called when an object has changed.
func (w *writer) note(key object.Key) {
	delete(w.sent, key)
	w.due = true
}

// retry lets writes be repeated whose objects have not changed since.
func (w *writer) retry() {
	if !w.failed {
		w.err = nil
	}
	w.due, w.failed = w.due || len(w.sent) > 0, false
	clear(w.sent)
}

// start sends the next batch, if there is one. Its outcome arrives in w.done.
func (w *writer) start(ctx context.Context, workers *sync.WaitGroup, result *translate.Result) {
	if !w.leading || !w.due || w.busy {
		return
	}
	var batch []translate.Write
	for write := range result.Writes(time.Now()) {
		if version, sent := w.sent[write.Key]; sent && version == write.Version {
			continue
		}
		w.sent[write.Key] = write.Version
		if batch = append(batch, write); len(batch) == batchSize {
			break
		}
	}
	if w.due, w.busy = len(batch) == batchSize, len(batch) > 0; !w.busy {
		return
	}
	workers.Go(func() {
		var group errgroup.Group
		group.SetLimit(parallelWrites)
		for _, write := range batch {
			group.Go(func() error {
				// After a conflict or a deletion, the newer object arrives by its watch.
				err := w.client.Do(ctx, write.Request, nil)
				if s := apiserver.Status(err); err == nil || s == http.StatusConflict || s == http.StatusNotFound {
					return nil
				}
				return fmt.Errorf("write %s: %w", write.Key, err)
			})
		}
		w.done <- group.Wait()
	})
}

func (w *writer) finish(err error) {
	if w.busy = false; err != nil {
		w.err, w.failed = err, true
	}
}

package limiter

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"sluice/limiter/journal"
	"sluice/limiter/lease"
)

// leaseJournal keeps the leases and allocation tables of a node that shares its limits on disk: see lease/saved.go,
// which also has the format of the frames. The head of a segment is
//
//	version (1)  fingerprint of the secret (8)  boot
type leaseJournal struct {
	c           *leaseClient
	journal     *journal.Journal
	log         *slog.Logger
	fingerprint [8]byte
	machine     func() machine

	replayed bool                // set before run, or by it
	written  chan *journal.Batch // for run, which notices a disk that hangs
	chunk    []byte              // owned by the lease client's goroutine

	// Of the journal's goroutine.
	running    context.Context // ends when the lease client no longer answers
	checkpoint lease.Checkpoint
}

const leaseJournalVersion = 1

func newLeaseJournal(c *leaseClient, fingerprint [8]byte, o DurableOptions) *leaseJournal {
	j := &leaseJournal{
		c: c, log: cmp.Or(o.Logger, slog.New(slog.DiscardHandler)), fingerprint: fingerprint, machine: thisMachine,
		written: make(chan *journal.Batch, 1),
	}
	j.journal = journal.New(journal.Options{
		Dir: o.Dir, Head: j.head, Checkpoint: j.appendCheckpoint, Create: o.create, Logger: j.log,
	})
	return j
}

func (j *leaseJournal) head() []byte {
	return append(append([]byte{leaseJournalVersion}, j.fingerprint[:]...), j.machine().boot...)
}

// replay loads the journal. withNode calls its function with the node, which nothing else uses meanwhile.
func (j *leaseJournal) replay(withNode func(func(*lease.Node)) error) error {
	j.replayed = true
	boot := j.machine().boot
	var sameSecret, sameBoot bool
	err := j.journal.Replay(func(first bool, content []byte) error {
		if first {
			if len(content) <= len(j.fingerprint) || content[0] != leaseJournalVersion {
				return errFormat
			}
			var bootThen []byte
			bootThen, sameSecret = bytes.CutPrefix(content[1:], j.fingerprint[:])
			sameBoot = boot != "" && string(bootThen) == boot
			return nil
		}
		if !sameSecret {
			return nil // keys made with another secret have no meaning
		}
		var loadErr error
		err := withNode(func(n *lease.Node) {
			now := j.c.now()
			loadErr = n.Load(now, content, func(then lease.Instant) time.Duration {
				if sameBoot {
					return time.Duration(now.MonoNS - then.MonoNS)
				}
				return time.Duration(now.UnixNS - then.UnixNS)
			})
		})
		return errors.Join(err, loadErr)
	})
	return errors.Join(err, withNode(func(n *lease.Node) { n.Loaded(j.c.now()) }))
}

// run writes until running ends, and then writes what has been appended. The successor of an upgrade first reads what
// its predecessor has left.
func (j *leaseJournal) run(running context.Context) {
	j.running = running
	if !j.replayed {
		err := j.replay(func(f func(*lease.Node)) error { return j.c.withNode(running, f) })
		if err != nil && running.Err() == nil {
			j.log.Error("part of the saved counts could not be read", "error", err)
		}
	}
	own, cancel := context.WithCancel(context.Background())
	var writer sync.WaitGroup
	defer writer.Wait()
	defer cancel()
	writer.Go(func() { _ = j.journal.Run(own) }) // it has logged the error
	_ = j.journal.Begin(running)                 // fails only when running has ended
	for {
		select {
		case batch := <-j.written:
			j.journal.Wait(batch)
		case <-running.Done():
			j.close()
			return
		}
	}
}

// close writes what has been appended, and leaves the directory to another process.
func (j *leaseJournal) close() {
	ctx, cancel := context.WithTimeout(context.Background(), closeWait)
	defer cancel()
	_ = j.journal.Close(ctx) // a write that hangs contains nothing wrong
}

// save appends the changes that are due, or all. j may be nil. The lease client's goroutine calls it.
func (j *leaseJournal) save(all bool) {
	for j != nil {
		j.chunk = j.c.node.AppendUnsaved(j.chunk[:0], j.c.now(), all)
		if len(j.chunk) == 0 {
			return
		}
		j.append(j.chunk)
		if !all {
			return
		}
	}
}

// append adds a chunk. An inactive journal drops it, and begins with a checkpoint when it is active again.
func (j *leaseJournal) append(chunk []byte) {
	batch := j.journal.Append(func(b []byte, _ bool, _ uint32) []byte { return append(b, chunk...) })
	if batch == nil {
		return
	}
	select {
	case j.written <- batch:
	default:
	}
}

// appendCheckpoint implements journal.Options.Checkpoint.
func (j *leaseJournal) appendCheckpoint(from int) (next int, err error) {
	if from == 0 {
		j.checkpoint = lease.Checkpoint{}
	}
	var chunk []byte
	var last bool
	err = j.c.withNode(j.running, func(n *lease.Node) { chunk, last = n.AppendCheckpoint(nil, j.c.now(), &j.checkpoint) })
	if len(chunk) > 0 {
		j.append(chunk)
	}
	if last {
		return -1, nil
	}
	return from + 1, err
}

package export

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"sluice/internal/callout"
	"sluice/internal/wait"
	"sluice/telemetry"
)

// Options of an [Output].
type Options struct {
	Name     string // the output's name in metrics and warnings
	Protocol Protocol
	// Timeout bounds one delivery, or one of its requests. Default: 10s
	Timeout time.Duration
	// Buffer bounds the lines in memory, in bytes. Default: 8 MiB
	Buffer int
	// SpillDir is the directory for lines while more than half of the buffer is full, and Spill their maximum
	// size in bytes. Default: no lines go to disk
	SpillDir string
	Spill    int64
	// Logger gets warnings. Default: none
	Logger *slog.Logger
}

// Protocol delivers lines. One goroutine uses it.
type Protocol interface {
	// Deliver sends whole lines, each with its line feed. An error means that none of
	// them arrived, unless it is [Undelivered].
	Deliver(ctx context.Context, lines []byte) error
	// Close ends connections.
	Close() error
}

// requester is a [Protocol] whose deliveries may be many requests. The timeout applies to each.
type requester interface{ limitRequests(timeout time.Duration) }

// eager is a [Protocol] that may not want lines to wait for more.
type eager interface{ isEager() bool }

// Undelivered is the error of a delivery when only some of the lines did not arrive.
type Undelivered struct {
	Refused    int           // number of lines refused because of their content; they are not sent again
	Retry      []byte        // lines to send again
	RetryAfter time.Duration // minimum delay that the receiver requested
	Err        error
}

func (u *Undelivered) Error() string { return u.Err.Error() }

func (u *Undelivered) Unwrap() error { return u.Err }

const (
	// maxDelivery is about the most that one delivery contains, in bytes.
	maxDelivery = 1 << 20
	// batchDelay is how long lines wait for more, so that they are sent together.
	batchDelay     = 500 * time.Millisecond
	defaultTimeout = 10 * time.Second
	// shutdownGrace is how long the last deliveries may take when the process ends.
	shutdownGrace = 2 * time.Second
)

// retry is the delay after a delivery has failed.
var retry = callout.Retry{Min: 250 * time.Millisecond, Max: 20 * time.Second, MaxRetryAfter: time.Hour}

// Output sends lines to one receiver. It is a [telemetry.Sink].
type Output struct {
	o      Options
	queue  queue
	disk   *spill        // nil: none
	linger time.Duration // how long lines wait for more

	// Used only by the sending goroutine:
	current   batch
	notBefore time.Time // earliest time of the next try, as the receiver requested

	dropped atomic.Uint64
	sent    atomic.Uint64
	down    atomic.Bool
	failing telemetry.Throttle
}

// batch is the lines that are being delivered.
type batch struct {
	lines []byte
	done  func() // removes them from disk; nil: they are from memory
}

// Open returns an output, which opens no connection before Run. An error is about the spill directory.
func Open(o Options) (*Output, error) {
	o.Timeout = cmp.Or(o.Timeout, defaultTimeout)
	o.Buffer = cmp.Or(o.Buffer, 8<<20)
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	out := &Output{o: o, queue: queue{wake: wait.NewSignal()}, linger: batchDelay}
	if p, ok := o.Protocol.(requester); ok {
		p.limitRequests(o.Timeout)
	}
	if p, ok := o.Protocol.(eager); ok && p.isEager() {
		out.linger = 0
	}
	if o.Spill > 0 && o.SpillDir != "" {
		disk, err := openSpill(o.SpillDir, o.Spill)
		if err != nil {
			return nil, fmt.Errorf("log output %s: %w", o.Name, err)
		}
		out.disk = disk
	}
	return out, nil
}

// Offer accepts whole lines; see [telemetry.Sink].
func (o *Output) Offer(lines []byte) { o.offer(lines, o.o.Buffer) }

// OfferPriority accepts lines even if those of Offer have filled the buffer.
func (o *Output) OfferPriority(lines []byte) { o.offer(lines, o.o.Buffer+telemetry.PriorityBytes) }

func (o *Output) offer(lines []byte, limit int) {
	if !o.queue.push(lines, limit) {
		o.dropped.Add(countLines(lines))
	}
}

// Run delivers lines until ctx is done, then the remaining ones for up to two seconds. The rest goes to disk,
// if the output has a directory.
func (o *Output) Run(ctx context.Context) error {
	var spilling sync.WaitGroup
	if o.disk != nil {
		spilling.Go(func() { o.spillLoop(ctx) })
	}
	callout.Loop{Retry: retry, Next: o.waitForLines, Deliver: o.send}.Run(ctx)
	spilling.Wait()
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), shutdownGrace)
	defer cancel()
	for time.Now().After(o.notBefore) {
		if err := o.sendOne(last); err != nil {
			break
		}
	}
	return errors.Join(o.spillRemaining(), o.o.Protocol.Close())
}

// send is sendOne with a warning.
func (o *Output) send(ctx context.Context) error {
	err := o.sendOne(ctx)
	if errors.Is(err, errNothing) {
		return nil
	}
	if err != nil && ctx.Err() == nil {
		o.warn("log output does not accept lines; they are kept and will be sent again", err)
	}
	return err
}

// waitForLines waits until there are lines to send, and then a little for more. It returns false when ctx is
// done.
func (o *Output) waitForLines(ctx context.Context, failed bool) bool {
	for {
		onDisk := o.disk != nil && o.disk.size() > 0
		if failed || onDisk || o.queue.size() >= maxDelivery {
			return ctx.Err() == nil
		}
		if o.queue.size() > 0 {
			return wait.Sleep(ctx, o.linger) == nil
		}
		select {
		case <-ctx.Done():
			return false
		case <-o.queue.wake:
		case <-time.After(10 * time.Second):
			if o.disk != nil {
				o.report(o.disk.adoptOrphans())
			}
		}
	}
}

var errNothing = errors.New("nothing to send")

// sendOne delivers the oldest lines, from disk or else from memory, and removes them when they have arrived.
// It sends the others again at the next call.
func (o *Output) sendOne(ctx context.Context) error {
	if len(o.current.lines) == 0 && !o.next() {
		return errNothing
	}
	n := countLines(o.current.lines)
	err := o.deliver(ctx, o.current.lines)
	part, ok := errors.AsType[*Undelivered](err)
	if err != nil && !ok {
		o.down.Store(true)
		return err
	}
	part = cmp.Or(part, new(Undelivered))
	refused := uint64(part.Refused)
	n -= min(refused+countLines(part.Retry), n)
	if refused > 0 {
		o.dropped.Add(refused)
		o.warn("log output refuses lines, which are dropped", err, slog.Uint64(telemetry.KeyCount, refused))
	}
	o.sent.Add(n)
	o.keep(part.Retry)
	if len(part.Retry) > 0 {
		o.down.Store(true)
		err = callout.Later(err, part.RetryAfter)
		o.notBefore = time.Now().Add(retry.Asked(err))
		return err
	}
	// A receiver that refuses every line counts as down, although no lines wait for it.
	down := n == 0
	wasDown := o.down.Swap(down)
	if wasDown && !down {
		o.o.Logger.Info("log output accepts lines again", telemetry.KeyName, o.o.Name)
	}
	return nil
}

// deliver calls the protocol, within the timeout.
func (o *Output) deliver(ctx context.Context, lines []byte) error {
	if _, ok := o.o.Protocol.(requester); !ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, o.o.Timeout)
		defer cancel()
	}
	return o.o.Protocol.Deliver(ctx, lines)
}

// keep removes the lines of the current batch but for the rest. On disk, all stay until there is no rest.
func (o *Output) keep(rest []byte) {
	if o.current.done == nil {
		o.queue.release(len(o.current.lines) - len(rest))
	} else if len(rest) == 0 {
		o.current.done()
	}
	o.current.lines = rest
}

// next makes the oldest lines the current batch. It returns false when there are none.
func (o *Output) next() bool {
	if o.disk != nil {
		lines, done, err := o.disk.head(maxDelivery)
		o.report(err)
		if len(lines) > 0 {
			o.current = batch{lines: lines, done: done}
			return true
		}
	}
	o.current = batch{lines: o.queue.take(maxDelivery)}
	return len(o.current.lines) > 0
}

// spillLoop moves lines to disk while memory is more than half full.
func (o *Output) spillLoop(ctx context.Context) {
	for range wait.Ticks(ctx, 100*time.Millisecond) {
		// The sender delivers the lines on disk before those in memory. Newer lines go to disk only while
		// memory is more than half full.
		for o.queue.size() > o.o.Buffer/2 && !o.disk.full() {
			if !o.spill(o.queue.take(maxDelivery)) {
				break
			}
		}
	}
}

// spill moves lines from memory to disk, or counts them as dropped. It reports whether there were any, and they are on
// disk.
func (o *Output) spill(lines []byte) bool {
	o.queue.release(len(lines))
	if len(lines) > 0 && o.disk != nil && !o.disk.full() {
		err := o.disk.append(lines)
		o.report(err)
		if err == nil {
			return true
		}
	}
	o.dropped.Add(countLines(lines))
	return false
}

// spillRemaining writes the remaining lines in memory to disk, or counts them as dropped.
func (o *Output) spillRemaining() error {
	if o.current.done == nil {
		o.spill(o.current.lines)
	}
	for lines := o.queue.take(maxDelivery); len(lines) > 0; lines = o.queue.take(maxDelivery) {
		o.spill(lines)
	}
	if o.disk == nil {
		return nil
	}
	return o.disk.close()
}

func (o *Output) report(err error) {
	if err != nil {
		o.warn("log output cannot keep lines on disk", err)
	}
}

func (o *Output) warn(message string, err error, more ...slog.Attr) {
	about := []slog.Attr{slog.String(telemetry.KeyName, o.o.Name), slog.String(telemetry.KeyError, err.Error())}
	o.failing.Warn(o.o.Logger, message, append(about, more...)...)
}

// Stats are an output's counts.
type Stats struct {
	Sent, Dropped   uint64 // lines
	Queued, Spilled int64  // bytes in memory and on disk
	Down            bool   // the last delivery failed
}

// Stats returns the output's counts.
func (o *Output) Stats() Stats {
	s := Stats{Sent: o.sent.Load(), Dropped: o.dropped.Load(), Queued: int64(o.queue.size()), Down: o.down.Load()}
	if o.disk != nil {
		s.Spilled = o.disk.size()
	}
	return s
}

// Collect emits the output's metrics; see [telemetry.Sink].
func (o *Output) Collect(stream string, emit telemetry.Emit) {
	s, sink := o.Stats(), stream+":"+o.o.Name
	up := 1.0
	if s.Down {
		up = 0
	}
	emit("sluice_log_dropped_total", float64(s.Dropped), sink)
	emit("sluice_log_sent_total", float64(s.Sent), sink)
	emit("sluice_log_queue_bytes", float64(s.Queued), sink)
	emit("sluice_log_spilled_bytes", float64(s.Spilled), sink)
	emit("sluice_log_output_up", up, sink)
}

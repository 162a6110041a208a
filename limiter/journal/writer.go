package journal

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"sluice/internal/wait"
)

// Begin makes the journal active, with a new segment. Run must be running. Begin may be called again after
// Close.
func (j *Journal) Begin(ctx context.Context) error {
	return j.do(ctx, j.begin)
}

// Close writes what was appended, unlocks the directory and ends the journal without a checkpoint. Another
// process can go on, or this one after Begin.
func (j *Journal) Close(ctx context.Context) error {
	return j.do(ctx, func() {
		j.commit()
		j.release()
	})
}

// do runs what in the goroutine of Run, and waits for it.
func (j *Journal) do(ctx context.Context, what func()) error {
	done := make(chan struct{})
	job := func() {
		what()
		close(done)
	}
	select {
	case j.control <- job:
		return wait.For(ctx, done)
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Run writes until ctx ends. If the journal is active then, it leaves one segment with a complete checkpoint.
func (j *Journal) Run(ctx context.Context) error {
	defer j.release()
	for {
		var more <-chan time.Time // ready at once while the checkpoint is incomplete
		if j.file != nil && j.next >= 0 && j.Stats().Active {
			more = time.After(0)
		}
		select {
		case <-ctx.Done():
			return j.finish()
		case what := <-j.control:
			what()
		case <-j.wake:
			j.commit()
		case <-more:
			j.step()
		case <-j.retry:
			if !j.Stats().Active {
				j.begin()
			}
		}
		if j.file != nil && !j.Stats().Active { // a write failed, or Wait took too long
			j.abandon()
		}
		if j.file != nil && j.outgrown() {
			j.rotate()
		}
	}
}

// outgrown reports whether the segment has grown so far beyond its complete checkpoint that a new one is due.
func (j *Journal) outgrown() bool {
	return j.next < 0 && j.written-j.base > max(slackBytes, 2*j.base)
}

// begin starts a segment after all existing ones, and a new activation.
func (j *Journal) begin() {
	if !j.rotate() {
		return
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.stats.Err != nil {
		j.o.Logger.Info("limits are kept on disk again", "dir", j.o.Dir,
			"after", time.Since(j.stats.Since).Round(time.Millisecond))
	}
	j.stats.Err = nil
	j.stats.Reason = ""
	j.stats.Since = time.Time{}
	j.stats.Active = true
	j.activation++
}

// start creates and syncs the next segment.
func (j *Journal) start() error {
	if j.lock == nil {
		lock, err := lockDir(j.o.Dir)
		if err != nil {
			return err
		}
		j.lock = lock
	}
	list, err := segments(j.o.Dir)
	if err != nil {
		return err
	}
	number := uint64(1)
	if len(list) > 0 {
		number = list[len(list)-1] + 1
	}
	file, err := j.o.Create(segmentPath(j.o.Dir, number))
	if err != nil {
		return err
	}
	frame := append(make([]byte, frameHead), j.o.Head()...)
	seal(frame)
	text := append([]byte(magic), frame...)
	if err := errors.Join(writeSynced(file, text), syncDir(j.o.Dir)); err != nil {
		file.Close()
		os.Remove(segmentPath(j.o.Dir, number))
		return err
	}
	j.closeSegment()
	j.file = file
	j.number = number
	j.older = list
	j.written = int64(len(text))
	j.base = 0
	j.next = 0
	return nil
}

// rotate continues in a new segment, and reports whether it could.
func (j *Journal) rotate() bool {
	err := j.start()
	if err != nil {
		j.fail(fmt.Errorf("begin a lease file: %w", err))
		j.abandon()
	}
	return err == nil
}

// abandon closes the segment, and schedules the next retry.
func (j *Journal) abandon() {
	j.closeSegment()
	j.retries++
	j.retry = time.After(retryBackoff.After(j.retries))
}

func (j *Journal) closeSegment() {
	if j.file != nil {
		j.file.Close()
		j.file = nil
	}
}

// release ends the journal for this process.
func (j *Journal) release() {
	j.mu.Lock()
	j.endLocked()
	j.mu.Unlock()
	j.closeSegment()
	if j.lock != nil {
		j.lock.Close()
		j.lock = nil
	}
	j.retry = nil
}

// commit writes what was appended.
func (j *Journal) commit() {
	j.mu.Lock()
	batch, frame := j.open, j.buf
	if batch == nil {
		j.mu.Unlock()
		return
	}
	j.open = nil
	j.inFlight = batch
	j.buf = j.nextBuf
	j.mu.Unlock()

	seal(frame)
	err := writeSynced(j.file, frame)
	j.written += int64(len(frame))
	j.nextBuf = frame[:0]
	if cap(frame) > slackBytes {
		j.nextBuf = nil
	}
	if err != nil {
		j.fail(fmt.Errorf("write to %s: %w", segmentPath(j.o.Dir, j.number), err))
		return
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.stats.Syncs++
	j.stats.Bytes = j.written
	if j.inFlight == batch { // otherwise Wait has given it up
		close(batch.done)
		j.inFlight = nil
	}
}

// step writes a part of the checkpoint. After the last part it removes the earlier segments.
func (j *Journal) step() {
	next, err := j.o.Checkpoint(j.next)
	if err != nil {
		// Try again when the segment has grown further.
		j.next = -1
		j.base = j.written
		return
	}
	j.next = next
	j.commit()
	if next >= 0 || !j.Stats().Active {
		return
	}
	j.base = j.written
	j.retries = 0
	for _, n := range j.older {
		if err := os.Remove(segmentPath(j.o.Dir, n)); err != nil && !errors.Is(err, os.ErrNotExist) {
			j.o.Logger.Warn("old lease file stays", "error", err)
		}
	}
	j.older = nil
}

// finish leaves a complete checkpoint.
func (j *Journal) finish() error {
	if !j.Stats().Active {
		return nil
	}
	j.commit()
	j.rotate()
	for j.next >= 0 && j.Stats().Active {
		j.step()
	}
	return j.Stats().Err
}

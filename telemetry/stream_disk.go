package telemetry

import (
	"bytes"
	"context"
	"log/slog"
	"sync"
	"time"
)

// runDisk writes the batches from the channel disk until it is closed.
func (s *Stream) runDisk(ctx context.Context) error {
	var sweeping sync.WaitGroup
	sweeping.Go(func() { s.out.sweep(ctx) })
	defer sweeping.Wait()
	const idleEvery = 10 * flushEvery
	idle := time.NewTimer(idleEvery)
	defer idle.Stop()
	for {
		select {
		case batch, ok := <-s.disk:
			s.write(s.priority.take(false))
			if !ok {
				return s.out.close()
			}
			s.writeAndFree(batch)
		case done := <-s.diskFlushes:
			s.write(s.priority.take(false))
			for range len(s.disk) {
				s.writeAndFree(<-s.disk)
			}
			close(done)
			continue // flushes without lines must not put off the idle work
		case <-idle.C:
			s.write(s.priority.take(false))
			s.report(s.out.idle(), 0)
		}
		idle.Reset(idleEvery)
	}
}

func (s *Stream) writeAndFree(batch []byte) {
	s.write(batch)
	s.free <- batch[:0] // never waits, see Stream
}

func (s *Stream) write(batch []byte) {
	if len(batch) == 0 {
		return
	}
	if n, err := s.out.write(batch); err != nil {
		s.drop(batch[n:], err)
	}
}

// drop counts the lines that could not be written.
func (s *Stream) drop(lines []byte, err error) {
	lost := bytes.Count(lines, []byte{'\n'})
	s.dropped.Add(uint64(lost))
	s.report(err, lost)
}

func (s *Stream) report(err error, lost int) {
	if err != nil {
		s.failing.Warn(s.o.Logger, s.o.Name+" log cannot be written",
			slog.String(KeyError, err.Error()), slog.Int(KeyCount, lost))
	}
}

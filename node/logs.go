package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"sluice/conf"
	"sluice/telemetry"
	"sluice/telemetry/payload"
	"sluice/telemetry/trace"
)

// logs are the log streams of this process, with the redactor for all of them.
type logs struct {
	redactor *redaction
	access   *telemetry.AccessLog
	security *telemetry.Stream
	payload  *telemetry.Stream
	traces   *telemetry.Stream
	tracer   *trace.Tracer // nil: no spans
	log      *slog.Logger
	files    map[string]string            // the files by stream, for streams that are written to files; read only
	streams  map[string]*telemetry.Stream // all but traces, by name; read only
}

// openLogs opens the files, so that the start fails when one of them cannot be written. r is the redaction of log, or
// nil if that has none.
func openLogs(doc *conf.Document, version string, generation int, log *slog.Logger, r *redaction) (l *logs, err error) {
	if r == nil {
		if r, err = newRedaction(doc); err != nil {
			return nil, err
		}
	}
	l = &logs{redactor: r, log: log, files: map[string]string{}, streams: map[string]*telemetry.Stream{}}
	access := &doc.Logs.Access
	security := &doc.Logs.Security
	bodies := &doc.Logs.Payload
	for _, o := range []telemetry.StreamOptions{
		{Name: "access", File: access.File, Keep: access.Keep.Std(), MaxSize: int64(access.MaxSize)},
		{
			Name: "security", File: security.File, Keep: security.Keep.Std(), MaxSize: int64(security.MaxSize),
			Buffer: 4 << 20,
		},
		{
			Name: "payload", File: bodies.File, Keep: bodies.Keep.Std(), MaxSize: int64(bodies.MaxSize),
			Buffer: 16 << 20, Mode: 0o600, MaxLine: payload.MaxLine(int(bodies.MaxBody)),
		},
	} {
		if o.Sinks, err = openOutputs(doc, version, o.Name, log); err != nil {
			return nil, err
		}
		o.Logger = log
		if l.streams[o.Name], err = telemetry.OpenStream(o); err != nil {
			return nil, err
		}
		if o.File != "stdout" && o.File != "off" {
			l.files[o.Name] = o.File
		}
	}
	l.access = telemetry.NewAccessLog(l.streams["access"], doc.Node.Name, generation, l.redactor)
	l.access.OmitPassedChecks = access.HealthChecks == "failed"
	l.security, l.payload = l.streams["security"], l.streams["payload"]
	if l.traces, l.tracer, err = openTraces(doc, l.redactor, log); err != nil {
		return nil, err
	}
	return l, nil
}

// flushTime bounds a reader's wait for the newest lines, so that a slow disk does not hide the older ones.
const flushTime = 250 * time.Millisecond

// flushedFile returns the file of a stream when it has the lines so far, or "" if there is no file.
func (l *logs) flushedFile(name string) string {
	file := l.files[name]
	if file != "" {
		select {
		case <-l.streams[name].Flush():
		case <-time.After(flushTime):
		}
	}
	return file
}

// lastLinesTime is how long a process that stops waits for its logs. It is less than the grace of their component.
const lastLinesTime = 4500 * time.Millisecond

// Run writes all streams until ctx ends. A write that hangs then, because nobody reads standard output, ends with the
// process.
func (l *logs) Run(ctx context.Context) error {
	done := make(chan error, 1)
	go func() { done <- l.runStreams(ctx) }()
	<-ctx.Done()
	select {
	case err := <-done:
		return err
	case <-time.After(lastLinesTime):
		l.log.Warn("the last lines of a log are lost, because its file or reader does not take them")
		return nil
	}
}

func (l *logs) runStreams(ctx context.Context) error {
	var running sync.WaitGroup
	runs := []func(context.Context) error{l.access.Run, l.security.Run, l.payload.Run, l.traces.Run}
	errs := make([]error, len(runs))
	for i, run := range runs {
		running.Go(func() { errs[i] = run(ctx) })
	}
	running.Wait()
	return errors.Join(errs...)
}

func (l *logs) collect(emit telemetry.Emit) {
	l.access.Collect(emit)
	l.security.Collect(emit)
	l.payload.Collect(emit)
	l.traces.Collect(emit)
	telemetry.Stderr.Collect(emit)
}

// redisLog logs the messages of the Redis client at debug level. The limiter reports once when Redis does
// not respond.
type redisLog struct{ *slog.Logger }

// Printf implements the client's logger.
func (l redisLog) Printf(_ context.Context, format string, v ...any) {
	l.Debug("message of the redis client", telemetry.KeyReason, fmt.Sprintf(format, v...))
}

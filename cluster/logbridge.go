package cluster

import (
	"context"
	"log/slog"
	"strings"
	"sync"

	"sluice/telemetry"
)

// logBridge receives the gossip library's log lines, such as
//
//	[WARN] memberlist: Refuting a suspect message (from: gw-2)
//
// and logs them as records. What the library calls an error is an event of the network, and outsiders
// can cause one with every packet that they send. So each kind of warning has a throttle. Some kinds
// are counted, because the library reports them nowhere else.
type logBridge struct {
	n         *Node
	mu        sync.Mutex
	throttles map[string]*telemetry.Throttle
}

const maxThrottles = 64

func (l *logBridge) Write(line []byte) (int, error) {
	text := strings.TrimSpace(string(line))
	level := slog.LevelDebug
	if rest, ok := strings.CutPrefix(text, "["); ok {
		name, rest, _ := strings.Cut(rest, "] ")
		text = rest
		switch name {
		case "WARN", "ERR", "ERROR":
			level = slog.LevelWarn
		case "INFO":
			level = slog.LevelInfo
		}
	}
	text = strings.TrimPrefix(text, "memberlist: ")
	switch {
	case strings.Contains(text, "with unacceptable label"):
		l.n.drop(dropLabel)
	case strings.HasPrefix(text, "Decrypt packet failed"), strings.HasPrefix(text, "failed to receive: no installed keys"),
		strings.HasPrefix(text, "failed to receive: encryption is configured"):
		l.n.drop(dropKey)
	case strings.HasPrefix(text, "handler queue full"):
		if strings.HasSuffix(text, marker) {
			l.n.drain.rejected.Send()
			return len(line), nil
		}
		l.n.drop(dropOverflow)
	case strings.HasPrefix(text, "Refuting"), strings.HasPrefix(text, "Conflicting address"):
		level = slog.LevelDebug // the first is routine after a restart, the second has an event of its own
	}
	if !l.n.log.Enabled(context.Background(), level) {
		return len(line), nil
	}
	attrs := []any{slog.String("library", text)}
	if level == slog.LevelWarn {
		suppressed, ok := l.throttle(text).Allow()
		if !ok {
			return len(line), nil
		}
		if suppressed > 0 {
			attrs = append(attrs, slog.Uint64(telemetry.KeySuppressed, suppressed))
		}
	}
	l.n.log.Log(context.Background(), level, "gossip", attrs...)
	return len(line), nil
}

// throttle returns the throttle for a line's kind: its first words, which contain no node name.
func (l *logBridge) throttle(text string) *telemetry.Throttle {
	kind := text
	if i := strings.IndexAny(text, ":%'\""); i > 0 {
		kind = text[:i]
	}
	kind = kind[:min(len(kind), 24)]
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.throttles == nil || len(l.throttles) > maxThrottles {
		l.throttles = map[string]*telemetry.Throttle{}
	}
	t := l.throttles[kind]
	if t == nil {
		t = &telemetry.Throttle{}
		l.throttles[kind] = t
	}
	return t
}

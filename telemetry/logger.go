package telemetry

import (
	"cmp"
	"fmt"
	"io"
	"log/slog"
	"os"
	"slices"
	"strings"

	"sluice/telemetry/redact"
)

// LogOptions sets level and format of the operational log. The zero value logs Info and above, as text to a
// terminal and as JSON elsewhere.
type LogOptions struct {
	Level  slog.Leveler  // a *slog.LevelVar lets a reload change it. Default: Info
	Format string        // auto, text or json. Default: auto
	Redact redact.Source // Default: redact.Default
}

// NewLogger returns a logger that writes to w. It redacts attributes whose key names a credential, and
// secrets within messages and texts, so that a mistake in a log call does not leak them. It never waits for standard
// error: see [Stderr].
func NewLogger(o LogOptions, w io.Writer) *slog.Logger {
	h := &slog.HandlerOptions{Level: o.Level, ReplaceAttr: redactAttr(cmp.Or[redact.Source](o.Redact, redact.Default()))}
	auto := o.Format != "text" && o.Format != "json"
	asText := o.Format == "text" || (auto && isTerminal(w))
	if w == Stderr.to {
		w = Stderr
	}
	if asText {
		return slog.New(slog.NewTextHandler(w, h))
	}
	return slog.New(slog.NewJSONHandler(w, h))
}

func isTerminal(w io.Writer) bool {
	f, ok := w.(*os.File)
	if !ok {
		return false
	}
	info, err := f.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice != 0
}

// Redacted replaces a value that must not be logged.
const Redacted = "[redacted]"

// secretKeys mark an attribute as secret when its key contains one of them.
var secretKeys = []string{"authorization", "cookie", "password", "secret", "token", "api_key", "apikey", "private_key"}

// identifierKeys are the attributes that name a verified caller, its tenant or its OAuth client.
var identifierKeys = []string{KeyTenant, "operator", "client"}

// redactAttr returns the function that slog calls for each attribute. Addresses, ids and numbers stay:
// operators need them, and they belong to this system.
func redactAttr(source redact.Source) func([]string, slog.Attr) slog.Attr {
	return func(groups []string, a slog.Attr) slog.Attr {
		kind := a.Value.Kind()
		if kind != slog.KindString && kind != slog.KindAny {
			return a // such as a number of tokens, which is not a secret
		}
		key := strings.ToLower(a.Key)
		if slices.ContainsFunc(secretKeys, func(s string) bool { return strings.Contains(key, s) }) {
			return slog.String(a.Key, Redacted)
		}
		if len(groups) == 0 && (a.Key == slog.LevelKey || a.Key == KeyHash || a.Key == KeyVersion) {
			return a
		}
		text := ""
		switch v := a.Value.Any().(type) {
		case string:
			text = v
		case error:
			text = v.Error()
		case fmt.Stringer:
			text = v.String()
		default:
			return a
		}
		r := source.Current()
		if slices.Contains(identifierKeys, a.Key) {
			return slog.String(a.Key, r.SafeIdentifier(text))
		}
		if clean := WithAdvice(r.SafeText(text)); clean != text {
			a.Value = slog.StringValue(clean)
		}
		return a
	}
}

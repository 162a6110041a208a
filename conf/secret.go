package conf

import (
	"fmt"
	"io"
	"log/slog"
)

// Secret is text that is never printed: formatting, logging and encoding it give [redacted]. Only
// [Secret.Reveal] returns the text. It must not be the key of a map, because encoding/json writes keys of a
// string type as they are.
type Secret string

const redacted = "[redacted]"

// Reveal returns the text itself, for the one place that must send or compare it.
func (s Secret) Reveal() string { return string(s) }

// String returns [redacted], or an empty text when there is no secret.
func (s Secret) String() string {
	if s == "" {
		return ""
	}
	return redacted
}

// Format writes [redacted] for every verb, including %#v, %x and %d, which would otherwise print the bytes.
func (s Secret) Format(f fmt.State, _ rune) { io.WriteString(f, s.String()) }

// LogValue is [Secret.String], for log/slog.
func (s Secret) LogValue() slog.Value { return slog.StringValue(s.String()) }

// MarshalText is [Secret.String], for JSON and YAML.
func (s Secret) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

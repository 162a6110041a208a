package object

import (
	"encoding/json"
	jsonv2 "encoding/json/v2"
	"errors"
	"strconv"

	"sluice/internal/humanize"
)

// Unknown is embedded in the parts of objects that say who can reach a port. Any other version of the Gateway API may
// have a field there that keeps callers out, so such a part must not be served without it.
type Unknown struct {
	// UnknownField is the quoted name of the first field that sluice does not read, at any depth, or "". The API server
	// has no such field.
	UnknownField string `json:"unknownField,omitempty"`
}

// maxFieldName bounds the name of an unknown field, which is shown in a status.
const maxFieldName = 100

// decode reads text into part, which embeds u. A nested part with its own [Unknown] notes its fields itself.
func decode[T any](text []byte, part *T, u *Unknown) error {
	if err := json.Unmarshal(text, part); err != nil {
		return err
	}
	// The options of v1 match names as above, but its errors have the name only as text. Without them, decoding stops
	// at the unknown field, so it fills another value.
	err := jsonv2.Unmarshal(text, new(T), json.DefaultOptionsV1(), json.ReportErrorsWithLegacySemantics(false),
		jsonv2.RejectUnknownMembers(true))
	unknown, ok := errors.AsType[*jsonv2.SemanticError](err)
	if !ok || unknown.Err != jsonv2.ErrUnknownName {
		return err
	}
	u.UnknownField = humanize.Shorten(strconv.Quote(unknown.JSONPointer.LastToken()), maxFieldName)
	return nil
}

// UnmarshalJSON implements [json.Unmarshaler].
func (s *GatewaySpec) UnmarshalJSON(text []byte) error {
	type fields GatewaySpec
	return decode(text, (*fields)(s), &s.Unknown)
}

// UnmarshalJSON implements [json.Unmarshaler].
func (s *ListenerSetSpec) UnmarshalJSON(text []byte) error {
	type fields ListenerSetSpec
	return decode(text, (*fields)(s), &s.Unknown)
}

// UnmarshalJSON implements [json.Unmarshaler].
func (l *Listener) UnmarshalJSON(text []byte) error {
	type fields Listener
	return decode(text, (*fields)(l), &l.Unknown)
}

package telemetry

import (
	"encoding/hex"
	"net/netip"
	"strconv"
	"time"
	"unicode/utf8"

	"sluice/internal/decimal"
	"sluice/telemetry/redact"
)

// MaxLine is the maximum length of a line of the access log in bytes, with its line feed. It is the smallest
// PIPE_BUF on Linux, so that a line written to a pipe is never mixed with another process's (POSIX write).
const MaxLine = 4096

// Maximum length of each text in bytes as written, with escapes. The sum with all keys and numbers stays
// below MaxLine, which a test checks.
const (
	maxWord  = 32 // protocol, method, tier and other words that sluice defines
	maxName  = 128
	maxHost  = 255
	maxAddr  = 48  // an IPv6 address with its port
	maxPath  = 880 // less maxWAFRecord when the line also has waf_response
	maxAgent = 192
	maxError = 224
)

// encoder appends records as JSON. It caches the formatted date, as most lines have the same second as the
// line before. It is not safe for concurrent use; every shard has its own.
type encoder struct {
	redact  *redact.Redactor // nil: nothing is redacted
	cache   []cachedText     // encoded texts that many requests share
	tail    []byte           // the fields that are the same on every line, and the line's end
	dateSec int64
	date    []byte // dateSec as "2026-01-02T15:04:05"
}

// numCachedTexts is the size of the cache. Redacting a browser's user agent takes longer than writing the
// rest of a line.
const numCachedTexts = 256

// textField says how the text of a field is written.
type textField struct {
	limit int  // in bytes
	isID  bool // it is a verified identifier
}

type cachedText struct {
	text  []byte
	field textField
	line  []byte // the inside of a JSON string
}

// maxCachedText is the longest text that is cached, in bytes.
const maxCachedText = 512

func newEncoder(node string, generation int, r *redact.Redactor) encoder {
	tail := appendOptional(nil, `,"node":"`, node, maxName)
	if generation != 0 {
		tail = strconv.AppendInt(append(tail, `,"generation":`...), int64(generation), 10)
	}
	e := encoder{tail: append(tail, "}\n"...), dateSec: -1}
	e.use(r)
	return e
}

// use lets r redact the next lines. It drops the texts that another redactor has let pass.
func (e *encoder) use(r *redact.Redactor) {
	if r != e.redact {
		e.redact = r
		e.cache = make([]cachedText, numCachedTexts)
	}
}

// append appends the line of r, at most MaxLine bytes.
func (e *encoder) append(b []byte, r *Record) []byte {
	b = e.appendTime(append(b, `{"time":"`...), r.Time)
	b = appendString(b, `","request_id":"`, r.RequestID, maxName)
	b = appendOptional(b, `,"upstream_request_id":"`, r.ServiceID, maxName)
	if !r.TraceID.IsZero() {
		b = hex.AppendEncode(append(b, `,"trace_id":"`...), r.TraceID[:])
		b = hex.AppendEncode(append(b, `","span_id":"`...), r.SpanID[:])
		b = append(b, '"')
	}
	b = appendAddr(append(b, `,"client_ip":"`...), r.Client)
	if r.Peer.IsValid() && r.Peer != r.Client {
		b = appendAddr(append(b, `","peer_ip":"`...), r.Peer)
	}
	b = appendString(b, `","protocol":"`, r.Protocol, maxWord)
	b = appendOptional(b, `,"tls":"`, r.TLS, maxWord)
	b = appendString(b, `,"method":"`, r.Method, maxWord)
	b = append(e.appendCached(append(b, `,"host":"`...), r.Host, textField{limit: maxHost}), '"')
	longest := maxPath
	if r.WAFResponse != nil {
		longest -= maxWAFRecord
	}
	if r.Address != "" {
		longest -= maxAddr
	}
	if r.ServiceID != "" {
		longest -= maxName + maxWord
	}
	if r.Cost != 0 || r.EndedBy != "" {
		longest -= 2 * maxWord
	}
	if r.Outcome != "" {
		longest -= 2 * maxWord
	}
	if r.Unit != "" {
		longest -= maxAmount
	}
	b = appendString(b, `,"path":"`, e.redact.ShortPath(r.Path), longest)
	b = appendOptional(b, `,"route":"`, r.Route, maxName)
	b = appendOptional(b, `,"operation":"`, r.Operation, maxName)
	b = appendOptional(b, `,"service":"`, r.Service, maxName)
	b = appendOptional(b, `,"upstream":"`, r.Upstream, maxName)
	b = appendOptional(b, `,"upstream_address":"`, r.Address, maxAddr)
	if r.Attempts != 0 {
		b = strconv.AppendInt(append(b, `,"attempts":`...), int64(r.Attempts), 10)
	}

	b = strconv.AppendInt(append(b, `,"status":`...), int64(r.Status), 10)
	b = appendString(b, `,"origin":"`, r.Origin, maxWord)
	b = appendOptional(b, `,"outcome":"`, r.Outcome, maxWord)
	b = appendMillis(append(b, `,"duration_ms":`...), r.Duration)
	if r.Wait != 0 {
		b = appendMillis(append(b, `,"upstream_ms":`...), r.Wait)
	}
	b = appendMillis(append(b, `,"overhead_ms":`...), r.Overhead)
	b = strconv.AppendInt(append(b, `,"bytes_in":`...), r.BytesIn, 10)
	b = strconv.AppendInt(append(b, `,"bytes_out":`...), r.BytesOut, 10)

	b = appendOptional(b, `,"tenant":"`, r.Tenant, maxName)
	b = appendOptional(b, `,"tenant_source":"`, r.TenantSource, maxWord)
	b = appendOptional(b, `,"tier":"`, r.Tier, maxWord)
	if r.Subject != "" {
		b = append(e.appendCached(append(b, `,"subject":"`...), r.Subject, textField{limit: maxName, isID: true}), '"')
	}
	b = appendOptional(b, `,"auth":"`, r.Auth, maxWord)
	b = appendOptional(b, `,"key_id":"`, r.KeyID, maxWord)
	b = appendOptional(b, `,"rejected_key_id":"`, r.RejectedKeyID, maxWord)
	if r.Limit != "" {
		b = appendString(b, `,"limit":"`, r.Limit, maxName)
		b = appendOptional(b, `,"limit_key":"`, r.LimitKey, maxWord)
		if r.LimitSize != 0 {
			b = decimal.Append(append(b, `,"limit_size":`...), r.LimitSize, r.Decimals)
		}
		b = decimal.Append(append(b, `,"remaining":`...), r.Remaining, r.Decimals)
		if r.Cost != 0 {
			b = strconv.AppendInt(append(b, `,"cost":`...), r.Cost, 10)
		}
		b = appendOptional(b, `,"limit_result":"`, r.LimitResult, maxWord)
		b = appendOptional(b, `,"zone":"`, r.Zone, maxWord)
	}
	if r.Unit != "" {
		b = r.appendAmount(b)
	}
	if r.WAF != nil {
		b = r.WAF.append(append(b, `,"waf":`...))
	}
	if r.WAFResponse != nil {
		b = r.WAFResponse.append(append(b, `,"waf_response":`...))
	}
	if r.UserAgent != "" {
		b = append(e.appendCached(append(b, `,"user_agent":"`...), r.UserAgent, textField{limit: maxAgent}), '"')
	}
	b = appendOptional(b, `,"ended":"`, r.EndedBy, maxWord)
	if r.Error != "" {
		field := textField{limit: maxError}
		if r.RejectedKeyID != "" || r.LimitSize != 0 { // these rejections have short errors, which leaves them room
			field.limit -= 3 * maxWord
		}
		b = append(e.appendCached(append(b, `,"error":"`...), r.Error, field), '"')
	}
	return append(b, e.tail...)
}

// appendRedacted appends a text without the secrets in it.
func (e *encoder) appendRedacted(b []byte, text string, f textField) []byte {
	if f.isID {
		return AppendText(b, e.redact.SafeIdentifier(text), f.limit)
	}
	return AppendText(b, e.redact.TextWithin(text, 2*f.limit), f.limit)
}

// appendCached is appendRedacted with a cache, for texts that many requests share.
func (e *encoder) appendCached(b []byte, text string, f textField) []byte {
	if e.redact == nil || text == "" {
		return AppendText(b, text, f.limit)
	}
	n := len(text)
	if n > maxCachedText {
		return e.appendRedacted(b, text, f)
	}
	h := uint(f.limit) + uint(n)*31 + uint(text[0])*7 + uint(text[n-1])*131 + uint(text[n/2])*17 + uint(text[n/3])*257
	s := &e.cache[h%numCachedTexts]
	if string(s.text) != text || s.field != f {
		s.text, s.field = append(s.text[:0], text...), f
		s.line = e.appendRedacted(s.line[:0], text, f)
	}
	return append(b, s.line...)
}

// appendTime appends t in UTC to the millisecond (RFC 3339).
func (e *encoder) appendTime(b []byte, t time.Time) []byte {
	if s := t.Unix(); s != e.dateSec {
		e.dateSec = s
		e.date = t.UTC().AppendFormat(e.date[:0], "2006-01-02T15:04:05")
	}
	ms := t.Nanosecond() / 1e6
	b = append(b, e.date...)
	return append(b, '.', byte('0'+ms/100), byte('0'+ms/10%10), byte('0'+ms%10), 'Z')
}

// appendMillis appends d in milliseconds, with three decimals. A negative duration, from a clock that was set
// back, is 0.
func appendMillis(b []byte, d time.Duration) []byte {
	us := max(d, 0).Microseconds()
	b = strconv.AppendInt(b, us/1000, 10)
	us %= 1000
	return append(b, '.', byte('0'+us/100), byte('0'+us/10%10), byte('0'+us%10))
}

// appendAddr appends an address without its zone, which names an interface of this host and says nothing about the
// client.
func appendAddr(b []byte, a netip.Addr) []byte { return a.WithZone("").Unmap().AppendTo(b) }

// AppendTime appends t in the format of the lines of a [Stream]: UTC, RFC 3339, to the millisecond.
func AppendTime(b []byte, t time.Time) []byte {
	return t.UTC().AppendFormat(b, "2006-01-02T15:04:05.000Z")
}

// appendString appends a key with the opening quote, s, and the closing quote.
func appendString(b []byte, key, s string, limit int) []byte {
	return append(AppendText(append(b, key...), s, limit), '"')
}

// appendOptional is appendString that appends nothing when s is empty.
func appendOptional(b []byte, key, s string, limit int) []byte {
	if s == "" {
		return b
	}
	return append(AppendText(append(b, key...), s, limit), '"') // not appendString, so that this is inlined
}

// AppendMember appends a comma and a member of a JSON object, or nothing when its text is empty.
func AppendMember(b []byte, name, text string, limit int) []byte {
	return appendOptional(b, `,"`+name+`":"`, text, limit)
}

// LoggedName returns a name, such as that of an operation, as the access log has it: escaped, and cut if it is long.
func LoggedName(name string) string { return string(AppendText(nil, name, maxName)) }

// plain has the bytes that need no escape in a JSON string.
var plain = func() (t [256]bool) {
	for c := 0x20; c < 0x7f; c++ {
		t[c] = c != '"' && c != '\\'
	}
	return t
}()

// AppendText appends s as the inside of a JSON string, at most limit bytes. A client's text can neither end the
// string nor send commands to a terminal that shows it. A text that is cut ends in "…".
func AppendText(b []byte, s string, limit int) []byte {
	if len(s) <= limit {
		i := 0
		for i < len(s) && plain[s[i]] {
			i++
		}
		if i == len(s) {
			return append(b, s...)
		}
	}
	return appendEscaped(b, s, limit)
}

const ellipsis = "…"

// appendEscaped escapes what RFC 8259 §7 requires, and also DEL and the C1 controls, which a terminal that
// shows the log would execute. Each byte that is not UTF-8 becomes U+FFFD.
func appendEscaped(b []byte, s string, limit int) []byte {
	start := len(b)
	cut := start // the length of b that leaves room for the ellipsis
	for i := 0; i < len(s); {
		c := s[i]
		size := 1
		switch {
		case plain[c]:
			b = append(b, c)
		case c == '"' || c == '\\':
			b = append(b, '\\', c)
		case c == '\n':
			b = append(b, '\\', 'n')
		case c == '\r':
			b = append(b, '\\', 'r')
		case c == '\t':
			b = append(b, '\\', 't')
		case c < 0x80: // a control, or DEL
			b = append(b, '\\', 'u', '0', '0', hexDigits[c>>4], hexDigits[c&15])
		default:
			var r rune
			r, size = utf8.DecodeRuneInString(s[i:])
			if r < 0xa0 { // C1
				b = append(b, '\\', 'u', '0', '0', hexDigits[r>>4], hexDigits[r&15])
			} else {
				b = utf8.AppendRune(b, r) // U+FFFD for what is not UTF-8
			}
		}
		if len(b)-start > limit {
			return append(b[:cut], ellipsis...)
		}
		if len(b)-start <= limit-len(ellipsis) {
			cut = len(b)
		}
		i += size
	}
	return b
}

// maxAmount bounds what appendAmount writes: two numbers, a word, and the names.
const maxAmount = 2*24 + maxWord + 48

// appendAmount appends what the response has cost.
func (r *Record) appendAmount(b []byte) []byte {
	b = strconv.AppendFloat(append(b, `,"amount":`...), r.Amount, 'f', -1, 64)
	b = appendOptional(b, `,"unit":"`, r.Unit, maxWord)
	if r.Held != 0 {
		b = strconv.AppendFloat(append(b, `,"held":`...), r.Held, 'f', -1, 64)
	}
	if r.Estimated {
		b = append(b, `,"estimated":true`...)
	}
	return b
}

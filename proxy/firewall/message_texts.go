package firewall

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"errors"
	"net/http"
	"strings"

	"sluice/internal/memory"
	"sluice/internal/sniff"
	"sluice/proxy/wire/coding"
	"sluice/proxy/wire/envelope"
	"sluice/proxy/wire/header"
	"sluice/waf/crs"
)

// messageTexts collects the texts in the messages of a call, as the rules get them.
type messageTexts struct {
	declaredJSON bool
	coding       coding.Coding // of messages that are compressed
	limit        int
	use          memory.Use
	memory       memory.Reservation // for sequence, once a message was compressed

	sequence    []byte // see [crs.AppendToSequence]
	compressed  bool   // a message was
	undecodable bool   // a message is not in its coding, or that has no decoder
	truncated   bool   // a part is missing because of the limit
	short       bool   // a message is missing for lack of memory
}

func (p *RequestPolicy) newMessageTexts(h http.Header, account memory.Account) messageTexts {
	name := cmp.Or(header.Single(h["Grpc-Encoding"]), header.Single(h["Connect-Content-Encoding"]))
	return messageTexts{
		declaredJSON: declaresJSON(h), coding: coding.Named(name), limit: p.bodyLimit(),
		use: p.memoryUse(), memory: account.Reservation(),
	}
}

// add adds a message, or the beginning of one.
func (t *messageTexts) add(flags byte, message []byte, complete bool) {
	switch {
	case flags&envelope.Compressed == 0:
	case t.coding.CanDecode():
		content := t.memory.Account().Reservation()
		defer content.Release()
		message, complete = t.decompress(message, complete, coding.Room{Memory: &content, Use: t.use})
	case isFile(message):
		if t.coding == coding.Undecodable {
			t.undecodable = true
		}
		return
	}
	large := false
	if room := t.limit - len(t.sequence); !complete || len(message) > room {
		prefix := crs.NewCopy(nil, max(room, 1<<10))
		_, _ = prefix.Write(message)
		large = prefix.Cut() || t.compressed
		message = prefix.Text(false)
	}
	if !t.declaredJSON && !crs.IsJSON(message) { // Protobuf may begin like JSON
		return
	}
	if large {
		t.truncated = true
	}
	t.sequence = crs.AppendToSequence(t.sequence, message)
	if t.compressed {
		t.memory.Set(int64(cap(t.sequence)))
	}
}

// decompress returns the content of a message, or its beginning, and whether that is all of it.
func (t *messageTexts) decompress(message []byte, complete bool, room coding.Room) ([]byte, bool) {
	t.compressed = true
	plain, err := t.coding.Decompress(message, t.limit, room)
	if errors.Is(err, coding.ErrTooLarge) || !complete {
		plain, err = t.coding.DecompressPrefix(message, t.limit, room)
		complete = false
	}
	t.short = err == memory.ErrShort
	if plain == nil {
		t.undecodable = true
	}
	return plain, complete
}

// fromWebText returns the messages in a body of gRPC-Web in Base64, or nil if it is none. Each message may have its
// own padding.
func fromWebText(h http.Header, text []byte) (plain []byte) {
	if !strings.HasPrefix(sniff.MediaOf(header.Single(h["Content-Type"])), "application/grpc-web-text") {
		return nil
	}
	for len(text) > 0 {
		end := len(text)
		if i := bytes.IndexByte(text, '='); i >= 0 {
			end -= len(bytes.TrimLeft(text[i:], "="))
		}
		plain, _ = base64.RawStdEncoding.AppendDecode(plain, bytes.TrimRight(text[:end], "=")) // as far as it goes
		if envelope.FormOf(plain) != envelope.Messages {
			return nil
		}
		text = text[end:]
	}
	return plain
}

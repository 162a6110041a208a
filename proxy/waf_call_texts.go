package proxy

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"net/http"
	"strings"

	"github.com/tidwall/gjson"

	"sluice/waf/crs"
)

// callTexts collects the texts in the messages of a call, as the rules get them.
type callTexts struct {
	namesJSON bool
	coding    coding // of messages that are compressed
	limit     int

	sequence   []byte // see [crs.AppendToSequence]
	packed     bool   // a message was compressed
	unreadable bool   // a message is not in its coding, or that cannot be read
	excess     string // "body" if a part is missing because of the limit
}

func newCallTexts(h http.Header, limit int) callTexts {
	name := cmp.Or(single(h["Grpc-Encoding"]), single(h["Connect-Content-Encoding"]))
	return callTexts{namesJSON: newMessages(h).namesJSON, coding: codingNamed(name), limit: limit}
}

// add adds a message, or the beginning of one.
func (t *callTexts) add(flags byte, message []byte, complete bool) {
	if flags&compressedFlag != 0 && t.coding.isReadable() {
		plain, err := t.coding.unpack(message, t.limit)
		if err != nil || !complete {
			plain, complete = t.coding.unpackBeginning(message, t.limit), false
		}
		t.packed, t.unreadable, message = true, t.unreadable || plain == nil, plain
	} else if flags&compressedFlag != 0 && isFile(message) {
		t.unreadable = t.unreadable || t.coding == unknownCoding
		return
	}
	if room := t.limit - len(t.sequence); !complete || len(message) > room {
		first := crs.NewCopy(nil, max(room, 1<<10))
		_, _ = first.Write(message)
		large := first.Cut() || t.packed
		if message = first.Text(false); large && (t.namesJSON || gjson.ValidBytes(message)) {
			t.excess = "body"
		}
	}
	if t.namesJSON || gjson.ValidBytes(message) { // Protobuf may begin like JSON
		t.sequence = crs.AppendToSequence(t.sequence, message)
	}
}

// fromWebText returns the messages in a body of gRPC-Web in Base64, or nil if it is none. Each message may have its
// own padding.
func fromWebText(h http.Header, body []byte) (plain []byte) {
	if !strings.HasPrefix(crs.MediaOf(single(h["Content-Type"])), "application/grpc-web-text") {
		return nil
	}
	for len(body) > 0 {
		end := len(body)
		if i := bytes.IndexByte(body, '='); i >= 0 {
			end -= len(bytes.TrimLeft(body[i:], "="))
		}
		plain, _ = base64.RawStdEncoding.AppendDecode(plain, bytes.TrimRight(body[:end], "=")) // as far as it goes
		if body = body[end:]; callFormOf(plain) != formMessages {
			return nil
		}
	}
	return plain
}

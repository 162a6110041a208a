package export

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/http"
	"time"

	"sluice/internal/must"
	"sluice/internal/webhook"
)

// NewWebhook posts lines as events, one or more in a request:
//
//	{"type":"security","node":"gw-1","events":[{…},{…}]}
//
// With a key, the requests are signed. Their id is a digest of the events, so that a receiver recognises a
// delivery that is repeated after an interruption.
func NewWebhook(o HTTPOptions) Protocol {
	head := fmt.Appendf(nil, `{"type":%s,"node":%s,"events":[`, must.JSON(o.Stream), must.JSON(o.Node))
	form := encoding{
		contentType: "application/json",
		encode: func(dst, lines []byte) []byte {
			events := bytes.ReplaceAll(bytes.TrimSuffix(lines, []byte("\n")), []byte("\n"), []byte(","))
			return append(append(append(dst, head...), events...), "]}"...)
		},
	}
	if len(o.Key) > 0 {
		form.idOfRequest = true
		form.prepare = func(h http.Header, body []byte) {
			digest := sha256.Sum256(body)
			webhook.Sign(h, o.Key, "msg_"+hex.EncodeToString(digest[:16]), time.Now(), body)
		}
	}
	return newHTTPPush(o, form)
}

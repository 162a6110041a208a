// Package webhook signs requests as Standard Webhooks 1.0 (standardwebhooks.com) specifies, so that receivers can
// verify them with existing libraries.
package webhook

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/http"
	"strconv"
	"time"
)

const signature = "Webhook-Signature"

// Hint returns what may be wrong when a receiver rejects a signed request with this status, or "". The
// libraries decode every secret as base64. For compatibility with its first version, sluice decodes only
// secrets that begin with whsec_.
func Hint(h http.Header, status int) string {
	switch status {
	case http.StatusBadRequest, http.StatusUnauthorized, http.StatusForbidden:
		if h.Get(signature) != "" {
			return ": is the secret the same there? Libraries of Standard Webhooks need one that begins with whsec_"
		}
	}
	return ""
}

// Sign adds the header fields: an id, which must be the same at each attempt, the time, and an HMAC-SHA256
// of id, time and body.
func Sign(h http.Header, key []byte, id string, t time.Time, body []byte) {
	at := strconv.FormatInt(t.Unix(), 10)
	mac := hmac.New(sha256.New, key)
	fmt.Fprintf(mac, "%s.%s.%s", id, at, body)
	h.Set("Webhook-Id", id)
	h.Set("Webhook-Timestamp", at)
	h.Set(signature, "v1,"+base64.StdEncoding.EncodeToString(mac.Sum(nil)))
}

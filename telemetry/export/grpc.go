package export

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"time"

	"google.golang.org/protobuf/encoding/protowire"
)

// usesGRPC reports whether a collector gets OTLP by gRPC. Without a protocol, the registered port decides, because
// the SDKs of some languages use gRPC by default and their users name no protocol.
func usesGRPC(protocol string, u *url.URL) bool {
	if protocol == "" {
		return u.Port() == "4317"
	}
	return protocol == "grpc"
}

// grpcPrefix is the length of what precedes a message: a flag for compression, and the message's length.
const grpcPrefix = 5

// overGRPC makes each request of form a unary call of gRPC.
func overGRPC(form encoding, compressed bool) encoding {
	message := form.encode
	form.contentType = "application/grpc"
	form.translate = translateGRPC
	form.http2 = true
	form.encode = func(dst, lines []byte) []byte {
		at := len(dst)
		dst = message(append(dst, make([]byte, grpcPrefix)...), lines)
		if compressed {
			dst[at] = 1
		}
		binary.BigEndian.PutUint32(dst[at+1:], uint32(len(dst)-at-grpcPrefix))
		return dst
	}
	form.prepare = func(h http.Header, _ []byte) {
		h.Set("Te", "trailers")
		if compressed {
			h.Set("Grpc-Encoding", "gzip")
		}
	}
	return form
}

// httpStatuses has, for a status of gRPC, the status that OTLP/HTTP treats in the same way. Those with 503 are the
// retryable ones of the specification.
var httpStatuses = map[string]int{
	"1": 503, "4": 503, "10": 503, "11": 503, "14": 503, "15": 503,
	"3": 400, "7": 403, "12": 404, "16": 401,
	"8": 413, // RESOURCE_EXHAUSTED without a time to try again: the message is too large, or a rate limit is reached
}

// mentionsSize matches what the libraries of gRPC say of a message that is too large.
var mentionsSize = regexp.MustCompile(`larger than max|exceeds maximum size`)

// translateGRPC turns the response to a call into that of OTLP/HTTP.
func translateGRPC(got *http.Response, resp *response) {
	// A response without a message has its trailer in the header.
	get := func(name string) string { return cmp.Or(got.Trailer.Get(name), got.Header.Get(name)) }
	switch code := get("Grpc-Status"); {
	case code == "0":
		resp.body = grpcMessage(resp.body)
	case code == "" && resp.status == http.StatusOK:
		resp.status = http.StatusBadGateway
		resp.body = []byte("the response has no status of gRPC")
	case code != "":
		reason, _ := url.PathUnescape(get("Grpc-Message")) // it only explains the status
		resp.status = cmp.Or(httpStatuses[code], http.StatusInternalServerError)
		resp.body = fmt.Appendf(nil, "status %s of gRPC: %s", code, reason)
		resp.mayBeRateLimit = !mentionsSize.MatchString(reason)
		if delay, ok := retryDelay(get("Grpc-Status-Details-Bin")); ok {
			resp.retryAfter = delay
			if resp.status == http.StatusRequestEntityTooLarge {
				resp.status = http.StatusTooManyRequests
			}
		}
	}
}

// grpcMessage returns the message in the body of a response; nil when it cannot be read.
func grpcMessage(body []byte) []byte {
	if len(body) < grpcPrefix {
		return nil
	}
	if body[0] == 0 {
		return body[grpcPrefix:]
	}
	r, err := gzip.NewReader(bytes.NewReader(body[grpcPrefix:]))
	if err != nil {
		return nil
	}
	message, _ := io.ReadAll(io.LimitReader(r, maxResponse)) // the call has succeeded in any case
	return message
}

// retryDelay reads google.rpc.Status {Any details = 3 {type_url = 1; value = 2}} for a RetryInfo {Duration
// retry_delay = 1 {seconds = 1; nanos = 2}}.
func retryDelay(details string) (delay time.Duration, ok bool) {
	status, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(details, "="))
	for err == nil && len(status) > 0 {
		_, _, n := protowire.ConsumeField(status)
		if n < 0 {
			break
		}
		detail := field(status[:n], 3)
		status = status[n:]
		if !bytes.HasSuffix(field(detail, 1), []byte("/google.rpc.RetryInfo")) {
			continue
		}
		duration := field(field(detail, 2), 1)
		seconds, _ := protowire.ConsumeVarint(field(duration, 1))
		nanos, _ := protowire.ConsumeVarint(field(duration, 2))
		seconds = min(seconds, uint64(retry.MaxRetryAfter/time.Second))
		return time.Duration(seconds)*time.Second + time.Duration(nanos%1e9), true
	}
	return 0, false
}

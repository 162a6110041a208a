package outcome

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"

	"sluice/proxy/wire/coding"

	"sluice/internal/memory"
)

// follow passes a body in parts of random sizes.
func follow(t *testing.T, random *rand.Rand, h http.Header, body string) *Stream {
	t.Helper()
	var s Stream
	var passed bytes.Buffer
	s.Begin(h, memory.Account{}, new(upload), &passed)
	for rest := body; rest != ""; {
		n := 1 + random.IntN(min(len(rest), 1+random.IntN(40)))
		s.Write([]byte(rest[:n]))
		rest = rest[n:]
	}
	s.End()
	if passed.String() != body {
		t.Fatalf("%q has passed, want %q", &passed, body)
	}
	return &s
}

func TestOnlyAWholeEventWithDataIsADelivery(t *testing.T) {
	idle := []string{": ping\n\n", "\n", "retry: 5\n\n", "event: ping\ndata: {}\n\n", "data: 1\nevent:ping\n\n", "id: 1\ndata: \n\n",
		`data: {"type":"ping"}` + "\n\n"}
	ends := map[string]bool{
		"": false, "data: half": false, "data: x\n": false, ": data: x\n\n": false, "database: x\n\n": false,
		"data: x\n\n": true, "event: pinged\ndata:{\"a\":\ndata: 1}\n\n": true,
	}
	random := rand.New(rand.NewPCG(1, 0))
	for range 500 {
		for end, want := range ends {
			body := ""
			for range random.IntN(4) {
				body += idle[random.IntN(len(idle))]
			}
			body = strings.ReplaceAll(body+end, "\n", []string{"\n", "\r\n", "\r"}[random.IntN(3)])
			h := http.Header{"Content-Type": {"text/event-stream; charset=utf-8"}}
			sent := body
			if random.IntN(20) == 0 {
				h.Set("Content-Encoding", "gzip")
				sent = string(coding.CompressGzip([]byte(body)))
			}
			if got := follow(t, random, h, sent).Delivered(); got != want {
				t.Fatalf("%q with %v: delivered is %v", body, h, got)
			}
		}
	}
}

func TestEmptyLinesOfJSONAreNoDelivery(t *testing.T) {
	for body, want := range map[string]bool{"\n\r\n \n": false, "\n{}\n": true} {
		s := follow(t, rand.New(rand.NewPCG(1, 0)), http.Header{"Content-Type": {"application/x-ndjson"}}, body)
		if s.Delivered() != want {
			t.Errorf("%q: delivered is %v", body, s.Delivered())
		}
	}
}

// The HTTP statuses are those of google.rpc.Code, and the names those of the Connect protocol.
func TestACallFailsByAStatusThatStandsFor5xxWhereverThatIs(t *testing.T) {
	codes := []struct {
		number, name string
		status       int
	}{
		{"0", "", 200}, {"1", "canceled", 499}, {"2", "unknown", 500}, {"3", "invalid_argument", 400},
		{"4", "deadline_exceeded", 504}, {"5", "not_found", 404}, {"6", "already_exists", 409},
		{"7", "permission_denied", 403}, {"8", "resource_exhausted", 429}, {"9", "failed_precondition", 400},
		{"10", "aborted", 409}, {"11", "out_of_range", 400}, {"12", "unimplemented", 501}, {"13", "internal", 500},
		{"14", "unavailable", 503}, {"15", "data_loss", 500}, {"16", "unauthenticated", 401},
	}
	random := rand.New(rand.NewPCG(1, 0))
	for range 2000 {
		code := codes[random.IntN(len(codes))]
		media := []string{"grpc", "grpc-web+proto", "grpc-web-text", "connect+json"}[random.IntN(4)]
		wrap := func(flags byte, message string) string {
			if random.IntN(8) == 0 {
				flags, message = flags|1, string(coding.CompressGzip([]byte(message)))
			}
			whole := append(binary.BigEndian.AppendUint32([]byte{flags}, uint32(len(message))), message...)
			if media == "grpc-web-text" {
				return base64.StdEncoding.EncodeToString(whole)
			}
			return string(whole)
		}
		h, trailer := http.Header{"Content-Type": {"application/" + media}}, http.Header{}
		body, messages := "", random.IntN(3)
		for range messages {
			body += wrap(0, []string{"", "x", "\x80\x00\x00\x00\x11grpc-status: 14\r\n"}[random.IntN(3)])
		}
		switch {
		case media == "connect+json":
			body += wrap(2, `{"error":{"message":"grpc-status: 14","code":"`+code.name+`"}}`)
		case messages == 0 && random.IntN(2) == 0:
			h.Set("Grpc-Status", code.number)
		case media == "grpc":
			trailer.Set("Grpc-Status", code.number)
		default:
			body += wrap(0x80, "grpc-message: grpc-status: 14\r\nGrpc-Status: "+code.number+"\r\n")
		}
		s := follow(t, random, h, body)
		if (s.Cause(trailer) == Failure) != (code.status >= 500) || s.Delivered() != (messages > 0) {
			t.Fatalf("%v %q %v: the cause is %v, and delivered %v", h, body, trailer, s.Cause(trailer), s.Delivered())
		}
	}
}

type upload struct{ bytes int64 }

func (u *upload) Received() int64 { return u.bytes }

func TestAClientThatAnswersMessagesCanMakeItsCallFail(t *testing.T) {
	for status, want := range map[string]Cause{"0": Response, "2": Client, "13": Client, "14": Failure} {
		var s Stream
		sent := &upload{10}
		s.Begin(http.Header{"Content-Type": {"application/grpc"}}, memory.Account{}, sent, nil)
		s.Write([]byte("a message"))
		sent.bytes += 10
		s.Write([]byte("another one"))
		if got := s.Cause(http.Header{"Grpc-Status": {status}}); got != want {
			t.Errorf("status %s: the cause is %v, want %v", status, got, want)
		}
	}
}

package node

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
	"sluice/test/internal/bound"
	"sluice/test/internal/gateways"
	"sluice/test/internal/issuers"
)

func TestStreamsAreNotBuffered(t *testing.T) {
	t.Parallel()
	s := gateways.StartFastAPIStack(t)
	acme := s.As(t, issuer.Claims{Tenant: "acme"})

	t.Run("events", func(t *testing.T) {
		// The events take three seconds, and the request time-out is two. It does not apply to a stream that has
		// begun.
		resp := s.Client.Stream(t.Context(), "GET", "/api/events?count=7&interval=0.5", acme)
		var first time.Time
		events := 0
		for lines := bufio.NewScanner(resp.Body); lines.Scan(); {
			if strings.HasPrefix(lines.Text(), "data:") {
				if events++; events == 1 {
					first = time.Now()
				}
			}
		}
		if events != 7 {
			t.Errorf("%d events, want 7", events)
		}
		if early := time.Since(first); early < time.Second {
			bound.TooSlow(t, "the first event came %v before the end, want three seconds", early)
		}
	})
	t.Run("websocket", func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
		defer cancel()
		header := http.Header{"Authorization": {"Bearer " + issuers.Token(t, s.Issuer, issuer.Claims{Tenant: "acme"})}}
		ws, _, err := websocket.Dial(ctx, strings.Replace(s.URL, "http", "ws", 1)+"/api/ws", &websocket.DialOptions{HTTPHeader: header})
		if err != nil {
			t.Fatal(err)
		}
		defer ws.CloseNow()
		ws.SetReadLimit(1 << 20)
		for _, size := range []int{1, 200, 70_000} {
			sent := bytes.Repeat([]byte("x"), size)
			if err := ws.Write(ctx, websocket.MessageText, sent); err != nil {
				t.Fatal(err)
			}
			if _, got, err := ws.Read(ctx); err != nil || !bytes.Equal(got, sent) {
				t.Fatalf("%d bytes came back, %v", len(got), err)
			}
		}
		if err := ws.Close(websocket.StatusNormalClosure, ""); err != nil {
			t.Error(err)
		}
		if _, resp, err := websocket.Dial(ctx, strings.Replace(s.URL, "http", "ws", 1)+"/api/ws", nil); err == nil || resp.StatusCode != 401 {
			t.Errorf("without a token: %v", err)
		}
	})
	t.Run("upload and download", func(t *testing.T) {
		body := bytes.Repeat([]byte("0123456789abcdef"), 60_000) // just under the route's 1 MiB
		sum := sha256.Sum256(body)
		var up struct {
			Size   int
			SHA256 string
		}
		r := s.Client.Post("/api/upload", acme, testkit.Body("application/octet-stream", body)).Want(200)
		r.JSON(&up)
		if !strings.Contains(string(r.Body), hex.EncodeToString(sum[:])) {
			t.Errorf("the service received something else: %s", r.Body)
		}
		s.Client.Post("/api/upload", acme, testkit.Body("application/octet-stream", bytes.Repeat(body, 2))).Want(413)
		// Without a Content-Length, the limit applies while the gateway reads the body.
		unknown := func(r *http.Request) {
			r.ContentLength = -1
			r.Body = io.NopCloser(bytes.NewReader(bytes.Repeat(body, 2)))
		}
		s.Client.Post("/api/upload", acme, unknown).Want(413)
		if got := s.Client.Get("/api/download?size=20000000", acme).Want(200); len(got.Body) != 20_000_000 {
			t.Errorf("%d bytes", len(got.Body))
		}
	})
}

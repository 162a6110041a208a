package upstream

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/net/http2"

	"sluice/conf"
)

// refusingHTTP2 runs an h2c server that responds to each request with refuse.
func refusingHTTP2(t *testing.T, refuse func(f *http2.Framer, stream uint32)) string {
	t.Helper()
	return script(t, func(_ int, c *net.TCPConn, r *bufio.Reader) {
		if _, err := io.CopyN(io.Discard, r, int64(len(http2.ClientPreface))); err != nil {
			return
		}
		f := http2.NewFramer(c, r)
		f.WriteSettings()
		for {
			frame, err := f.ReadFrame()
			if err != nil {
				return
			}
			switch frame := frame.(type) {
			case *http2.SettingsFrame:
				if !frame.IsAck() {
					f.WriteSettingsAck()
				}
			case *http2.HeadersFrame:
				refuse(f, frame.StreamID)
			}
		}
	})
}

// A service can say by HTTP/2 that it has not processed a request. The request can then go to another endpoint.
func TestRequestsThatHTTP2LeftUnprocessed(t *testing.T) {
	for name, refuse := range map[string]func(f *http2.Framer, stream uint32){
		"REFUSED_STREAM": func(f *http2.Framer, stream uint32) { f.WriteRSTStream(stream, http2.ErrCodeRefusedStream) },
		"GOAWAY":         func(f *http2.Framer, _ uint32) { f.WriteGoAway(0, http2.ErrCodeNo, nil) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			url := refusingHTTP2(t, refuse)
			e := use(t, running(t, Options{}), conf.Service{Protocol: "h2c"}, url).Pick(0, nil)
			for _, out := range []*Request{get("/"), post(strings.NewReader("body"), 4)} {
				ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
				err := e.Do(ctx, out, new(Response))
				cancel()
				var f *Error
				if !errors.As(err, &f) || f.Sent || f.BodyRead {
					t.Errorf("%s: got %+v, want an error that says that nothing was processed", out.Method, err)
				}
				out.Release()
			}
		})
	}
}

// A server that ends each connection after a few requests leaves the streams unprocessed that have begun meanwhile.
func TestBodiesSurviveTheEndOfAConnection(t *testing.T) {
	type counter struct{}
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Context().Value(counter{}).(*atomic.Int64).Add(1) == 10 {
			w.Header().Set("Connection", "close") // GOAWAY
			http.NewResponseController(w).Flush()
		}
		n, _ := io.Copy(io.Discard, r.Body)
		fmt.Fprint(w, n)
	}))
	s.Config.ConnContext = func(ctx context.Context, _ net.Conn) context.Context {
		return context.WithValue(ctx, counter{}, new(atomic.Int64))
	}
	s.Config.Protocols = new(http.Protocols)
	s.Config.Protocols.SetUnencryptedHTTP2(true)
	s.Start()
	defer s.Close()
	e := use(t, running(t, Options{}), conf.Service{Protocol: "h2c"}, s.URL).Pick(0, nil)
	var all sync.WaitGroup
	for range 6 {
		all.Go(func() {
			for i := range 40 {
				const size = 100_000
				out := Request{Method: http.MethodPost, Target: "/", Body: bytes.NewReader(make([]byte, size)), BodyLength: size}
				if i%2 == 0 {
					out.BodyLength = -1
				}
				var in Response
				if err := e.Do(t.Context(), &out, &in); err != nil {
					t.Error(err)
					return
				}
				if got, err := io.ReadAll(&in); string(got) != fmt.Sprint(size) || err != nil {
					t.Errorf("the upstream read %s bytes, %v", got, err)
				}
				in.Close()
			}
		})
	}
	all.Wait()
}

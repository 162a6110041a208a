package proxy

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sluice/internal/must"
	"sluice/internal/testkit"
)

// openUpload is a request whose client has sent a part of its body, in a bubble of synctest.
type openUpload struct {
	body    *io.PipeWriter
	leave   func()
	service net.Conn      // the service's end of its connection
	respond chan struct{} // closed: the service begins its response
	deaf    chan struct{} // closed: the service reads no more of the body
}

// flow sends ten parts a second, and then waits for half a second.
func (u *openUpload) flow(d time.Duration) {
	for range d / (100 * time.Millisecond) {
		u.body.Write(make([]byte, 20_000))
		time.Sleep(100 * time.Millisecond)
	}
	time.Sleep(400 * time.Millisecond)
}

// uploadWay is how a body gets to the service.
type uploadWay struct {
	clientHTTP2, serviceHTTP2 bool
	length                    int64
}

// playUpload lets an upload flow for 2 s, and then end. It returns the status that the client has got or 0, the line of
// the access log, and the failures that are counted against the service.
func playUpload(t *testing.T, way uploadWay, end func(*openUpload)) (status int, line map[string]any, failures uint64) {
	u := &openUpload{respond: make(chan struct{}), deaf: make(chan struct{})}
	accepted := make(chan net.Conn, 1)
	server := &http.Server{Protocols: new(http.Protocols)}
	server.Protocols.SetHTTP1(true)
	server.Protocols.SetUnencryptedHTTP2(true)
	server.ConnContext = func(ctx context.Context, c net.Conn) context.Context {
		accepted <- c
		return ctx
	}
	server.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		http.NewResponseController(w).EnableFullDuplex()
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			for {
				select {
				case <-u.deaf:
					<-r.Context().Done()
					return
				default:
				}
				if _, err := io.CopyN(io.Discard, r.Body, 1000); err != nil {
					return
				}
			}
		}()
		select {
		case <-u.respond:
			w.(http.Flusher).Flush()
		case <-ended:
		}
		<-ended
	})
	up := &httptest.Server{Listener: testkit.NewPipeListener(), Config: server}
	up.Start()
	g := newFixtureWithout(t, up, "routes: [{path: /*, service: app, auth: none, cost: 0}]\n")
	settings := "app: {timeout: {idle: 10s}, "
	if way.serviceHTTP2 {
		settings += "protocol: h2c, "
	}
	g.apply(strings.Replace(g.text, "app: {", settings, 1))

	client := &http.Transport{DialContext: g.network.dial, Protocols: new(http.Protocols)}
	client.Protocols.SetHTTP1(!way.clientHTTP2)
	client.Protocols.SetUnencryptedHTTP2(way.clientHTTP2)
	defer client.CloseIdleConnections()
	ctx, leave := context.WithCancel(t.Context())
	defer leave()
	var body io.Reader
	body, u.body = io.Pipe()
	u.leave = leave
	r := must.Get(http.NewRequestWithContext(ctx, http.MethodPost, g.server.URL+"/upload", body))
	r.ContentLength = way.length
	got := make(chan int, 1)
	go func() {
		defer close(got)
		if response, err := client.RoundTrip(r); err == nil {
			got <- response.StatusCode
			io.Copy(io.Discard, response.Body)
		}
	}()
	u.flow(2 * time.Second)
	u.service = <-accepted
	end(u)
	time.Sleep(15 * time.Second)
	u.body.CloseWithError(io.ErrClosedPipe)
	return <-got, g.lines()[0], g.deps.Upstreams.Status()[0].Endpoints[0].Failures
}

func TestWhoIsBlamedForABrokenUpload(t *testing.T) {
	crash := func(u *openUpload) { u.service.Close() }
	crashInResponse := func(u *openUpload) {
		close(u.respond)
		u.flow(time.Second)
		crash(u)
	}
	crashAfterPause := func(u *openUpload) {
		time.Sleep(2 * time.Second)
		u.flow(time.Second)
		crash(u)
	}
	hangUpInStall := func(u *openUpload) {
		time.Sleep(2 * time.Second)
		crash(u)
	}
	leave := func(u *openUpload) {
		u.leave()
		u.body.CloseWithError(context.Canceled)
	}
	var ways []uploadWay
	for _, length := range []int64{-1, 10 << 20} {
		for protocols := range 4 {
			ways = append(ways, uploadWay{protocols&1 != 0, protocols&2 != 0, length})
		}
	}
	for _, way := range ways {
		hungUp := http.StatusRequestTimeout
		if way.serviceHTTP2 { // whose streams are often idle
			hungUp = http.StatusBadGateway
		}
		for _, c := range []struct {
			name           string
			end            func(*openUpload)
			status, logged int
			failures       uint64
		}{
			{"the service crashes", crash, 502, 502, 1},
			{"it crashes within its response", crashInResponse, 200, 502, 1},
			{"it hangs up after a pause of the client", crashAfterPause, 502, 502, 0},
			{"it hangs up while the client stalls", hangUpInStall, hungUp, hungUp, 0},
			{"the client stalls", func(*openUpload) {}, 408, 408, 0},
			{"the client leaves", leave, 0, 499, 0},
		} {
			t.Run(fmt.Sprintf("%s/%+v", c.name, way), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					status, line, failures := playUpload(t, way, c.end)
					if status != c.status || line["status"] != float64(c.logged) || failures != c.failures {
						t.Errorf("got %d, logged as %v (%v), and %d failures; want %d, %d and %d",
							status, line["status"], line["error"], failures, c.status, c.logged, c.failures)
					}
				})
			})
		}
	}
}

func TestWhoIsBlamedForAStallWithinTheResponse(t *testing.T) {
	for length, logged := range map[int64]float64{
		-1:       504, // may be a bidirectional stream, whose client owes nothing
		10 << 20: 499,
	} {
		for _, clientHTTP2 := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				way := uploadWay{clientHTTP2: clientHTTP2, serviceHTTP2: true, length: length}
				status, line, failures := playUpload(t, way, func(u *openUpload) { close(u.respond) })
				if status != 200 || line["status"] != logged || failures != 0 {
					t.Errorf("%+v: got %d, logged as %v (%v), and %d failures; want 200, %v and 0",
						way, status, line["status"], line["error"], failures, logged)
				}
			})
		}
	}
}

func TestAServiceThatRespondsAndStopsReadingDoesNotHoldTheRequest(t *testing.T) {
	for _, length := range []int64{-1, 10 << 20} {
		for _, clientHTTP2 := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				way := uploadWay{clientHTTP2: clientHTTP2, serviceHTTP2: true, length: length}
				_, line, _ := playUpload(t, way, func(u *openUpload) {
					close(u.respond)
					close(u.deaf)
					go u.body.Write(make([]byte, 9<<20)) // more than all windows; playUpload ends it
				})
				const latest = 13_000 // the upload has flowed for 2.4 s, and the idle timeout is 10 s
				if line["status"] != 504.0 || line["duration_ms"].(float64) > latest {
					t.Errorf("%+v: logged as %v after %v ms, want 504 within %d ms", way, line["status"], line["duration_ms"], latest)
				}
			})
		}
	}
}

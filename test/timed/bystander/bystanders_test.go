package bystander

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coder/websocket"

	"sluice/internal/testkit"
	"sluice/internal/wait"
	"sluice/test/internal/production"
)

// bystander is a customer of the standard tier who does nothing wrong. It never repeats a request.
type bystander struct {
	round    *round
	tenant   string
	hasToken bool
	sent     atomic.Int64

	// Others read these when its goroutine has ended.
	served    int64 // responses of the service; a WebSocket is one
	cut       int64 // WebSockets that a kill has ended
	lost      int
	latencies []time.Duration
}

// startBystanders lets the bystanders work until stop is called.
func (a *actor) startBystanders() (stop func()) {
	token, key := a.newBystander("token", true), a.newBystander("key", false)
	saver, listener := a.newBystander("saver", true), a.newBystander("listener", true)
	a.bystanders = []*bystander{token, key, saver, listener}

	_, apiKey := a.CreateKey(key.tenant)
	asToken, asSaver := a.As(token.tenant), a.As(saver.tenant)
	keptAlive := a.Public(a.address(customers), nil)
	balanced := a.Balanced(a.shared)
	http2 := a.Public(a.address(customers), production.WithHTTP2)
	s := &socket{bystander: listener, client: a.Balanced(a.address(customers)), who: a.As(listener.tenant)}

	ctx, cancel := context.WithCancel(context.Background())
	var working sync.WaitGroup
	// Go's client repeats a GET that fails on a reused connection, which would hide the failure. It repeats no POST.
	working.Go(func() {
		token.work(ctx, func() {
			token.save(keptAlive, asToken, "hello")
			if token.sent.Load()%4 == 0 {
				keptAlive.HTTP.CloseIdleConnections() // so that a token also reaches a node that has just started
			}
		})
	})
	working.Go(func() { key.work(ctx, func() { key.list(balanced, apiKey) }) })
	working.Go(func() { saver.work(ctx, func() { saver.save(http2, asSaver, prose(20_000)) }) })
	working.Go(func() {
		defer s.close()
		listener.work(ctx, s.echo)
	})
	return func() {
		cancel()
		working.Wait()
	}
}

func (r *round) newBystander(name string, hasToken bool) *bystander {
	return &bystander{round: r, tenant: r.tenant(name), hasToken: hasToken}
}

// work repeats a request until ctx is done. The pause grows, so that a long round stays within the quota.
func (b *bystander) work(ctx context.Context, request func()) {
	for pause := 100 * time.Millisecond; wait.Sleep(ctx, pause) == nil; pause += 2 * time.Millisecond {
		request()
		b.sent.Add(1)
	}
}

func (b *bystander) list(client *testkit.Client, who testkit.Option) {
	began := time.Now()
	response, err := client.Try(http.MethodGet, "/items", who)
	b.latencies = append(b.latencies, time.Since(began))
	b.judge(response, err, http.StatusOK, "[]")
}

func (b *bystander) save(client *testkit.Client, who testkit.Option, text string) {
	body := item(text)
	began := time.Now()
	response, err := client.Try(http.MethodPost, "/items", who, body)
	b.latencies = append(b.latencies, time.Since(began))
	b.judge(response, err, http.StatusCreated, `"tenant":"`+b.tenant+`"`)
}

// item returns the body of a POST /items. The service reads its details, and does not keep them.
func item(details any) testkit.Option {
	return testkit.JSON(map[string]any{"name": "bolt", "price": 1, "details": details})
}

// prose returns a harmless text that no cache has seen.
func prose(bytes int) string {
	words := strings.Fields("the a blue small chair table lamp arrives tomorrow with our new delivery for your garden")
	var text strings.Builder
	for text.Len() < bytes {
		text.WriteString(words[rand.N(len(words))] + " ")
	}
	return text.String()
}

// socket is the WebSocket of a bystander.
type socket struct {
	*bystander
	client *testkit.Client
	who    testkit.Option

	conn   *websocket.Conn // nil: not connected
	echoes chan string     // closed when the connection has ended
	ended  error           // valid once echoes is closed
}

// echo sends a message and waits for its return. It connects first if necessary, and again if the connection ends.
func (s *socket) echo() {
	if s.conn == nil && !s.open() {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	message := fmt.Sprint("message ", s.sent.Load())
	_ = s.conn.Write(ctx, websocket.MessageText, []byte(message)) // the reader learns why the connection has ended
	select {
	case echo, open := <-s.echoes:
		if !open {
			s.judgeClose(s.ended)
			s.close()
			s.open()
		} else if echo != message {
			s.lose(fmt.Sprintf("%q returns as %q", message, echo))
		}
	case <-ctx.Done():
		s.lose(message + " does not return")
		s.close()
	}
}

func (s *socket) open() bool {
	conn, response, err := production.OpenSocket(context.Background(), s.client, s.who)
	if err != nil && response != nil {
		body, _ := io.ReadAll(response.Body)
		s.judge(&testkit.Response{Status: response.StatusCode, Body: body}, nil, http.StatusSwitchingProtocols, "")
		return false
	}
	if err != nil {
		s.lose(err.Error())
		return false
	}
	s.served++
	s.conn = conn
	s.echoes = make(chan string)
	go s.read()
	return true
}

// read reads all the time, as a browser does, so that pings and the closing handshake get their responses.
func (s *socket) read() {
	defer close(s.echoes)
	for {
		_, message, err := s.conn.Read(context.Background())
		if err != nil {
			s.ended = err
			return
		}
		s.echoes <- string(message)
	}
}

func (s *socket) close() {
	if s.conn == nil {
		return
	}
	s.conn.Close(websocket.StatusNormalClosure, "")
	for range s.echoes {
	}
	s.conn = nil
}

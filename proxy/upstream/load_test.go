package upstream

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"runtime"
	"strings"
	"sync"
	"testing"

	"sluice/internal/testkit"
)

// underLoad is so many requests at once that most of them are sent by batches.
const underLoad = 100

// onIdleConns prepares underLoad idle connections to a server that echoes bodies. Then it makes as many requests ready
// on one processor. prepare gets both ends of each connection.
func onIdleConns(t *testing.T, prepare func(c *conn, peer *net.TCPConn), request func(e *Endpoint, i int)) {
	var peers sync.Map // by the client's address
	var arrived, all sync.WaitGroup
	arrived.Add(underLoad)
	e := endpointOf(t, script(t, func(n int, c *net.TCPConn, r *bufio.Reader) {
		peers.Store(c.RemoteAddr().String(), c)
		for req := readRequest(r); req != nil; req = readRequest(r) {
			if req.Method == http.MethodGet {
				arrived.Done()
				arrived.Wait()
			}
			body, _ := io.ReadAll(req.Body)
			fmt.Fprintf(c, "HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s", len(body), body)
		}
	}))
	for range underLoad {
		all.Go(func() { exchange(e, get("/"), new(Response)) })
	}
	all.Wait()
	var idle []*conn
	for c := e.pool.take(forAny); c != nil; c = e.pool.take(forAny) {
		peer, _ := peers.Load(c.sock.LocalAddr().String())
		prepare(c, peer.(*net.TCPConn))
		idle = append(idle, c)
	}
	if len(idle) != underLoad {
		t.Fatalf("%d idle connections, want %d", len(idle), underLoad)
	}
	for _, c := range idle {
		e.pool.put(c)
	}
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	runtime.GC() // twice, which empties the pools: no batch remembers that the processor was idle
	runtime.GC()
	for i := range underLoad {
		all.Go(func() { request(e, i) })
	}
	all.Wait()
	awaitIdle(t, e)
}

// echoed returns a request for onIdleConns, which must get its own body of about size bytes back.
func echoed(t *testing.T, size int) func(*Endpoint, int) {
	return func(e *Endpoint, i int) {
		sent := strings.Repeat(fmt.Sprintf("%4d", i), size/4)
		got, err := exchange(e, post(strings.NewReader(sent), int64(len(sent))), new(Response))
		if got != sent || err != nil {
			t.Errorf("request %d got %d bytes, %.12q: %v", i, len(got), got, err)
		}
	}
}

func TestUnderLoadNoSpoiltConnectionIsUsed(t *testing.T) {
	for name, spoil := range map[string]func(*net.TCPConn){
		"closed":      func(peer *net.TCPConn) { peer.Close() },
		"half-closed": func(peer *net.TCPConn) { peer.CloseWrite() },
		"one more response": func(peer *net.TCPConn) {
			io.WriteString(peer, "HTTP/1.1 200 OK\r\nContent-Length: 6\r\n\r\npoison")
		},
	} {
		t.Run(name, func(t *testing.T) {
			n := 0
			onIdleConns(t, func(c *conn, peer *net.TCPConn) {
				if n++; n%2 == 0 {
					spoil(peer)
					testkit.Await(t, "it has arrived", func() bool { return c.probe() != nil })
				}
			}, echoed(t, 4))
		})
	}
}

func TestUnderLoadAMessageLargerThanTheSocketArrivesWhole(t *testing.T) {
	onIdleConns(t, func(c *conn, _ *net.TCPConn) { c.sock.(*net.TCPConn).SetWriteBuffer(1) }, echoed(t, 32<<10))
}

// The watchdog closes a socket whenever it likes, and the next socket gets its number.
func TestUnderLoadSocketsCanBeClosedAtAnyTime(t *testing.T) {
	var socks []net.Conn
	onIdleConns(t, func(c *conn, _ *net.TCPConn) { socks = append(socks, c.sock) }, func(e *Endpoint, i int) {
		if i%2 == 1 {
			socks[len(socks)-1-i/2].Close()
			return
		}
		var in Response
		sent := fmt.Sprint(i)
		if err := e.Do(context.Background(), post(strings.NewReader(sent), int64(len(sent))), &in); err != nil {
			return
		}
		defer in.Close()
		if got, err := io.ReadAll(&in); string(got) != sent && err == nil {
			t.Errorf("request %s got %q", sent, got)
		}
	})
}

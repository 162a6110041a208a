package httpserver

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"syscall"
	"testing"

	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
	"sluice/internal/testkit/race"
)

// idleKind is a protocol, and how much memory an idle connection of it may use: for its goroutine, its structs and
// those of package net, without buffers.
type idleKind struct {
	request string
	budget  int
}

var idleKinds = map[string]idleKind{
	"HTTP/1.1": {get, 6 << 10},
	"HTTP/2": {
		prefaceHead + "SM\r\n\r\n" +
			"\x00\x00\x00\x04\x00\x00\x00\x00\x00" + // SETTINGS
			"\x00\x00\x06\x01\x05\x00\x00\x00\x01" + "\x82\x86\x84\x01\x01a", // HEADERS: GET http://a/
		12 << 10,
	},
}

// TestIdleConnectionsCostLittle opens the connections from a second process, so that this one holds only the
// server's side.
func TestIdleConnectionsCostLittle(t *testing.T) {
	long.Test(t)
	for protocol := range idleKinds {
		t.Run(protocol, func(t *testing.T) { testIdleConnections(t, protocol) })
	}
}

func testIdleConnections(t *testing.T, protocol string) {
	conns := 10_000
	if race.On(t) {
		conns = 500
	}
	if err := allowFiles(uint64(conns) + 200); err != nil {
		t.Fatalf("%d connections need as many open files: %v", conns, err)
	}
	r := start(t, &Server{H2C: true, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		deep(100) // a handler needs a larger stack than an idle connection
		_, _ = io.WriteString(w, "hello")
	})})
	before, goroutines := memoryInUse(), runtime.NumGoroutine()
	release := openElsewhere(t, r.addr, conns, protocol)
	defer release()
	// The last response has only just been read, and the goroutines of HTTP/2 end at a later sweep.
	testkit.Await(t, "all connections are idle", func() bool {
		if protocol == "HTTP/2" {
			return runtime.NumGoroutine()-goroutines < conns+conns/10
		}
		return r.server.Stats().Idle == conns
	})
	after := memoryInUse()
	cost := int(int64(after.total())-int64(before.total())) / conns
	t.Logf("%d idle connections: %d bytes each, %d of them stack", conns, cost, int(int64(after.stack)-int64(before.stack))/conns)
	if budget := idleKinds[protocol].budget; cost > budget && !race.On(t) { // the race detector needs memory of its own
		t.Errorf("an idle connection costs %d bytes, want at most %d", cost, budget)
	}
}

// deep uses some stack space.
//
//go:noinline
func deep(n int) int {
	var pad [64]byte
	if n == 0 {
		return int(pad[0])
	}
	return deep(n-1) + int(pad[n%64])
}

type footprint struct{ heap, stack uint64 }

func (m footprint) total() uint64 { return m.heap + m.stack }

// memoryInUse returns the size of the heap and the stacks after a few collections. Each collection halves
// stacks that are mostly empty.
func memoryInUse() footprint {
	for range 6 {
		runtime.GC()
	}
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return footprint{m.HeapInuse, m.StackInuse}
}

// clientsEnv makes the test binary run the clients instead: "address count protocol".
const clientsEnv = "HTTPSERVER_TEST_CLIENTS"

// openElsewhere makes another process open n connections and send a request on each. It keeps them open until
// release is called.
func openElsewhere(t *testing.T, addr string, n int, protocol string) (release func()) {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), self)
	cmd.Env = append(os.Environ(), clientsEnv+"="+addr+" "+strconv.Itoa(n)+" "+protocol)
	cmd.Stderr = os.Stderr
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	release = func() {
		_ = in.Close()
		_ = cmd.Wait()
	}
	if line, err := bufio.NewReader(out).ReadString('\n'); line != "ready\n" {
		release()
		t.Fatalf("clients said %q, %v", line, err)
	}
	return release
}

// runClients opens the connections for openElsewhere, and keeps them until its input ends.
func runClients(order string) error {
	var addr, protocol string
	var n int
	if _, err := fmt.Sscan(order, &addr, &n, &protocol); err != nil {
		return err
	}
	if err := allowFiles(uint64(n) + 200); err != nil {
		return err
	}
	conns := make([]net.Conn, n)
	buf := make([]byte, 1024)
	for i := range conns {
		c, err := net.Dial("tcp", addr)
		if err != nil {
			return fmt.Errorf("connection %d: %w", i, err)
		}
		conns[i] = c
		if _, err := io.WriteString(c, idleKinds[protocol].request); err != nil {
			return err
		}
		for got := 0; !bytes.Contains(buf[:got], []byte("hello")); {
			k, err := c.Read(buf[got:])
			if err != nil {
				return err
			}
			got += k
		}
	}
	fmt.Println("ready")
	_, err := io.Copy(io.Discard, os.Stdin)
	runtime.KeepAlive(conns)
	return err
}

// allowFiles raises the soft limit of open files to n.
func allowFiles(n uint64) error {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil || limit.Cur >= n {
		return err
	}
	limit.Cur = n
	return syscall.Setrlimit(syscall.RLIMIT_NOFILE, &limit)
}

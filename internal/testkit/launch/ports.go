package launch

import (
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"strconv"
	"sync"
	"syscall"
)

// Ports are below the range of outgoing connections (from 32768, ip_local_port_range), so that no client of another
// test gets the same port.
const (
	firstPort = 20000
	lastPort  = 32000
	blockSize = 50
)

// portPool hands out ports that no other pool hands out, also not one in another test binary. A port that is free is
// not enough, because another test may be about to open it, or be restarting its server. So a pool takes whole blocks
// of ports, and marks a block as its own by listening on the first one.
type portPool struct {
	mu        sync.Mutex
	marks     []net.Listener // they stay open until the process ends
	next, end int            // the unused ports of the latest block
}

var ports portPool

// FreeAddr returns an address on 127.0.0.1 whose port is free for TCP and UDP. It returns each port once, and to only
// one of the programs that use this package at the same time.
func FreeAddr() (string, error) {
	port, err := FreePorts(1)
	return loopback(port), err
}

// FreePorts returns the first of n consecutive ports, each of which is like that of [FreeAddr]. Use it for a program
// that derives its ports from one: the port after that of FreeAddr belongs to another test.
func FreePorts(n int) (first int, _ error) {
	first, ok := ports.take(n)
	if !ok {
		return 0, fmt.Errorf("no %d consecutive ports are free", n)
	}
	return first, nil
}

// take returns the first of n consecutive free ports.
func (p *portPool) take(n int) (first int, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for found := 0; found < n; p.next++ {
		if p.next == p.end {
			if !p.takeBlock() {
				return 0, false
			}
			found = 0
		}
		found++
		if !isFree(loopback(p.next)) {
			found = 0
		}
	}
	return p.next - n, true
}

// takeBlock takes a random block that no pool has, and reports whether there was one.
func (p *portPool) takeBlock() bool {
	for _, block := range rand.Perm((lastPort - firstPort) / blockSize) {
		first := firstPort + block*blockSize
		if mark, err := net.Listen("tcp", loopback(first)); err == nil {
			p.marks = append(p.marks, mark)
			p.next, p.end = first+1, first+blockSize
			return true
		}
	}
	return false
}

func loopback(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }

// Before it starts or finds its first process, package os forks once to learn whether Linux has pidfds, and does so
// without syscall.ForkLock. That child would hold a port that isFree has just closed, so let it come and go first.
func init() {
	if self, err := os.FindProcess(os.Getpid()); err == nil {
		_ = self.Release() // it only closes a descriptor
	}
}

func isFree(addr string) bool {
	// A process that is forked meanwhile would hold the port until it executes its program.
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return false
	}
	defer l.Close()
	c, err := net.ListenPacket("udp", addr)
	if err != nil {
		return false
	}
	return c.Close() == nil
}

package rawsock

import (
	"fmt"
	"io"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"sluice/internal/testkit"
	"sluice/internal/testkit/race"
)

// atOnce makes f ready n times on one processor, which is then busy, and waits for all.
func atOnce(n int, f func(i int)) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	runtime.GC() // twice, which empties the pools: no batch remembers that the processor was idle
	runtime.GC()
	var all sync.WaitGroup
	for i := range n {
		all.Go(func() { f(i) })
	}
	all.Wait()
}

const manyWrites = 2*maxBatch + maxLook + 1

func TestEachWriteOfABatchReachesItsSocketAndGetsItsResult(t *testing.T) {
	var raws [manyWrites]syscall.RawConn
	var peers [manyWrites]*net.TCPConn
	for i := range manyWrites {
		var own *net.TCPConn
		if raws[i], own, peers[i] = pair(t); i%3 == 0 {
			own.CloseWrite()
		}
	}
	atOnce(manyWrites, func(i int) {
		var s Sender
		raws[i].Control(func(fd uintptr) {
			text := fmt.Sprint("for ", i)
			n, err := s.Send(fd, []byte(text))
			if i%3 == 0 && err != syscall.EPIPE || i%3 != 0 && (n != len(text) || err != nil) {
				t.Errorf("write %d: %d bytes, %v", i, n, err)
			}
			syscall.Shutdown(int(fd), syscall.SHUT_WR)
		})
	})
	for i, peer := range peers {
		if got, _ := io.ReadAll(peer); i%3 != 0 && string(got) != fmt.Sprint("for ", i) {
			t.Errorf("socket %d got %q", i, got)
		}
	}
}

func TestABatchSaysWhichSocketsAreSilent(t *testing.T) {
	speak := []func(peer *net.TCPConn){
		nil,
		func(peer *net.TCPConn) { io.WriteString(peer, "x") },
		func(peer *net.TCPConn) { peer.CloseWrite() },
		func(peer *net.TCPConn) { peer.SetLinger(0); peer.Close() },
	}
	var fds [manyWrites]uintptr
	for i := range fds {
		raw, _, peer := pair(t)
		raw.Control(func(fd uintptr) { fds[i] = fd })
		if f := speak[i%len(speak)]; f != nil {
			f(peer)
			testkit.Await(t, "it has arrived", func() bool {
				_, _, err := syscall.Recvfrom(int(fds[i]), make([]byte, 1), syscall.MSG_PEEK|syscall.MSG_DONTWAIT)
				return err != syscall.EAGAIN
			})
		}
	}
	var batched, waited atomic.Int64
	atOnce(manyWrites, func(i int) {
		var s Sender
		var calls atomic.Int64
		if !s.Later(fds[i], func(silent bool) {
			if calls.Add(1); silent != (i%len(speak) == 0) {
				t.Errorf("socket %d: silent is %v", i, silent)
			}
		}) {
			return
		}
		batched.Add(1)
		waited.Add(1 - calls.Load())
		if s.Wait(); calls.Load() != 1 {
			t.Errorf("socket %d: %d calls", i, calls.Load())
		}
	})
	if waited.Load() == 0 {
		t.Errorf("none of %d writes in batches was left to another goroutine", batched.Load())
	}
}

func TestFewWritesWaitWithoutLoad(t *testing.T) {
	raw, _, _ := pair(t)
	batched := 0
	atOnce(1, func(int) {
		var s Sender
		raw.Control(func(fd uintptr) {
			for range 1000 {
				if s.Later(fd, func(bool) { batched++ }) {
					s.Wait()
				}
			}
		})
	})
	most := 100
	if race.On(t) { // a pool then forgets every fourth item, and a new batch does not know the load
		most = 750
	}
	if batched == 0 || batched > most {
		t.Errorf("%d of 1000 writes in a row were in a batch", batched)
	}
}

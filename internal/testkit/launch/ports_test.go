package launch

import (
	"net"
	"os"
	"os/exec"
	"sync"
	"testing"
)

// Each pool stands for a test binary. Two random choices of so many ports would have about 20 in common.
func TestPoolsShareNoPort(t *testing.T) {
	given := map[int]bool{}
	for range 2 {
		var pool portPool
		t.Cleanup(func() {
			for _, mark := range pool.marks {
				mark.Close()
			}
		})
		for i := range 90 {
			n := 1 + i%11
			first, ok := pool.take(n)
			if !ok {
				t.Fatalf("no %d ports after %d", n, len(given))
			}
			for port := first; port < first+n; port++ {
				if given[port] || !isFree(loopback(port)) {
					t.Fatalf("port %d was given before, or is in use", port)
				}
				given[port] = true
			}
		}
	}
}

// Only the first process that a program starts can take a port along, so each round is a program of its own.
func TestAPortIsFreeWhileTheFirstProcessStarts(t *testing.T) {
	const inRound = "SLUICE_TEST_PORTS_ROUND"
	if os.Getenv(inRound) != "" {
		listenWhileAProcessStarts(t)
		return
	}
	for round := range 40 {
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		cmd.Env = append(os.Environ(), inRound+"=1", "GORACE=atexit_sleep_ms=0")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("round %d: %v\n%s", round, err, out)
		}
	}
}

func listenWhileAProcessStarts(t *testing.T) {
	var listening, begun sync.WaitGroup
	defer listening.Wait()
	for range 3 {
		begun.Add(1)
		listening.Go(func() {
			begun.Done()
			for range 15 {
				if err := listenOnFreePort(); err != nil {
					t.Error(err)
				}
			}
		})
	}
	begun.Wait()
	if err := exec.CommandContext(t.Context(), "true").Run(); err != nil {
		t.Error(err)
	}
}

func listenOnFreePort() error {
	address, err := FreeAddr()
	if err != nil {
		return err
	}
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return err
	}
	return listener.Close()
}

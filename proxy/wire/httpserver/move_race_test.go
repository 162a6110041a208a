package httpserver

import (
	"crypto/tls"
	"fmt"
	"math/rand/v2"
	"net/http"
	"runtime"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
)

// These tests use real sockets in a bubble of synctest. Its time stands still while a goroutine waits for a socket, so
// no timeout of the server fires, however slow the machine is. The tests take the sweeper's part, and ask for each move.
//
// They log how the races have ended. That depends on the machine, so they do not check it: move_test.go forces each
// order.

// inRandomOrder runs the actions of a race. Between them it spins for up to some tens of microseconds, or yields,
// while the server reacts to the earlier ones.
func inRandomOrder(rng *rand.Rand, actions ...func()) {
	rng.Shuffle(len(actions), func(i, j int) { actions[i], actions[j] = actions[j], actions[i] })
	var spins atomic.Int64
	for i, action := range actions {
		if i > 0 {
			for range rng.IntN(1 << rng.IntN(15)) {
				spins.Add(1)
			}
			if rng.IntN(4) == 0 {
				runtime.Gosched()
			}
		}
		action()
	}
}

// winner names the side that has won a race between a move and a request.
func winner(asked, moved bool) string {
	switch {
	case moved:
		return "the move came first"
	case asked:
		return "the request overtook the deadline"
	}
	return "the request came first"
}

func TestMovesRaceWithRequests(t *testing.T) {
	races := long.Size(2_000, 1_000_000)
	seed := long.Seed(t, 1)
	withAndWithoutTLS(t, func(t *testing.T, config *tls.Config) {
		synctest.Test(t, func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 0))
			r := start(t, &Server{TLSConfig: config, Handler: http.HandlerFunc(echoWithGoroutine)})
			sock := r.dial(t)
			client := newIdleClient(t, sock, config)
			ends := map[string]int{}
			for race := range races {
				_ = sock.SetDeadline(time.Now().Add(testkit.Timeout)) // the runtime measures it in real time
				c, word := r.idleConn(t)
				body := strconv.Itoa(race)
				wire := client.encode(postOf(body))
				cut := min(len(wire), 1+rng.IntN(2*len(wire))) // half of the requests come in two parts
				var asked bool
				inRandomOrder(rng, func() { client.send(wire[:cut]) }, func() { asked = c.askToMove(word) })
				if cut < len(wire) {
					client.send(wire[cut:])
				}
				moved := client.receive(body)
				if moved && !asked {
					t.Fatalf("race %d: the connection has moved without being asked", race)
				}
				ends[winner(asked, moved)]++
			}
			t.Logf("%d races: %v", races, ends)
		})
	})
}

// The request is sent within shutdownGrace, so it must be served.
func TestMovesRaceWithShutdownAndARequest(t *testing.T) {
	raceWithShutdown(t, 0, func(rng *rand.Rand, client *idleClient, askToMove func() bool, shutdown func()) string {
		wire := client.encode(postOf("last"))
		var asked bool
		inRandomOrder(rng, shutdown, func() { client.send(wire) }, func() { asked = askToMove() })
		moved := client.receive("last")
		if client.isLast {
			client.awaitEnd()
		}
		return fmt.Sprintf("%s (Connection: close %t)", winner(asked, moved), client.isLast)
	})
}

// The idle timeout is over from the start, so the sweep that Shutdown causes closes the connection.
func TestMovesRaceWithShutdownThatClosesTheConnection(t *testing.T) {
	raceWithShutdown(t, -1, func(rng *rand.Rand, client *idleClient, askToMove func() bool, shutdown func()) string {
		var asked bool
		inRandomOrder(rng, shutdown, func() { asked = askToMove() })
		client.awaitEnd()
		if asked {
			return "the move was asked for first"
		}
		return "Shutdown came first"
	})
}

// shutdownRace plays one race on an idle connection, and returns how it has ended. shutdown does not wait.
type shutdownRace func(rng *rand.Rand, client *idleClient, askToMove func() bool, shutdown func()) string

// raceWithShutdown plays each race with a new server. The bubble checks that no goroutine is left.
func raceWithShutdown(t *testing.T, idleTimeout time.Duration, play shutdownRace) {
	races := long.Size(20, 1_000)
	seed := long.Seed(t, 1)
	withAndWithoutTLS(t, func(t *testing.T, config *tls.Config) {
		rng := rand.New(rand.NewPCG(seed, 0))
		ends := map[string]int{}
		for range races {
			synctest.Test(t, func(t *testing.T) {
				s := &Server{TLSConfig: config, IdleTimeout: idleTimeout, Handler: http.HandlerFunc(echoWithGoroutine)}
				r := start(t, s)
				client := newIdleClient(t, r.dial(t), config)
				c, word := r.idleConn(t)
				var stopping sync.WaitGroup
				var err error
				shutdown := func() { stopping.Go(func() { err = s.Shutdown(t.Context()) }) }
				end := play(rng, client, func() bool { return c.askToMove(word) }, shutdown)
				ends[end]++
				_ = client.sock.Close()
				stopping.Wait()
				if n := s.Connections(); err != nil || n > 0 {
					t.Fatalf("%s: Shutdown returns %v and leaves %d connections", end, err, n)
				}
			})
		}
		t.Logf("%d races: %v", races, ends)
	})
}

// Package redistest runs a real redis-server for tests.
package redistest

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/internal/testkit/long"

	"github.com/redis/go-redis/v9"
)

// Server is a running redis-server.
type Server struct {
	Address string
	t       testing.TB
	cmd     *exec.Cmd
	dir     string
	config  string   // a configuration file, before all arguments; empty: none
	args    []string // in addition to the usual ones
}

// Start runs a server on a free port of the loopback interface until the test ends. Without redis-server, the
// test fails.
func Start(t testing.TB) *Server {
	t.Helper()
	return start(t)
}

// StartWith is Start with further arguments of redis-server, which take precedence over the usual ones.
func StartWith(t testing.TB, args ...string) *Server {
	t.Helper()
	return start(t, args...)
}

// Do runs one command, as the default user.
func (s *Server) Do(args ...any) {
	s.t.Helper()
	do(s.t, s, args...)
}

// Try is Do for a command that may fail.
func (s *Server) Try(args ...any) {
	rdb := redis.NewClient(&redis.Options{Addr: s.Address})
	defer rdb.Close()
	rdb.Do(context.Background(), args...)
}

// start is Start with further arguments.
func start(t testing.TB, args ...string) *Server {
	t.Helper()
	long.Needs(t, "Redis")
	s := &Server{Address: testkit.FreeAddr(t), t: t, args: args}
	s.Run()
	t.Cleanup(s.Kill)
	return s
}

// Run starts the server at its address. It is empty, except for what a member of a Redis Cluster knows about
// the cluster.
func (s *Server) Run() {
	s.t.Helper()
	if s.dir == "" {
		s.dir = s.t.TempDir()
	}
	_, port, _ := net.SplitHostPort(s.Address)
	var args []string
	if s.config != "" {
		args = append(args, s.config)
	}
	args = append(args, "--port", port, "--bind", "127.0.0.1", "--save", "", "--appendonly", "no", "--dir", s.dir)
	s.cmd = exec.Command("redis-server", append(args, s.args...)...)
	out, err := s.cmd.StdoutPipe()
	if err != nil {
		s.t.Fatal(err)
	}
	s.cmd.Stderr = os.Stderr
	if err := s.cmd.Start(); err != nil {
		s.t.Fatal(err)
	}
	ready := make(chan bool, 1)
	go func() {
		lines := bufio.NewScanner(out)
		for lines.Scan() {
			if strings.Contains(lines.Text(), "eady to accept connections") || strings.Contains(lines.Text(), "Sentinel ID is") {
				ready <- true
			}
		}
		close(ready)
	}()
	select {
	case ok := <-ready:
		if ok {
			return
		}
	case <-time.After(10 * time.Second):
	}
	s.t.Fatal("redis-server did not start")
}

// Kill kills the server.
func (s *Server) Kill() {
	if s.cmd != nil {
		s.cmd.Process.Kill()
		s.cmd.Wait()
		s.cmd = nil
	}
}

// Stop suspends the server: it accepts connections and does not answer.
func (s *Server) Stop() { s.cmd.Process.Signal(syscall.SIGSTOP) }

// Continue ends Stop.
func (s *Server) Continue() { s.cmd.Process.Signal(syscall.SIGCONT) }

// Open sets a term that grants at once, as if the cluster had been running.
func (s *Server) Open(prefix string, termID uint64) {
	s.t.Helper()
	rdb := redis.NewClient(&redis.Options{Addr: s.Address})
	defer rdb.Close()
	register := []any{"epoch", termID, "open", 0, "early", 0, "since", 0}
	if err := rdb.HSet(context.Background(), prefix+":{0}:register", register...).Err(); err != nil {
		s.t.Fatal(err)
	}
}

// Calls is how often a command was executed.
func (s *Server) Calls(command string) (n int) {
	s.t.Helper()
	rdb := redis.NewClient(&redis.Options{Addr: s.Address})
	defer rdb.Close()
	info, err := rdb.Info(context.Background(), "commandstats").Result()
	if err != nil {
		s.t.Fatal(err)
	}
	if _, rest, ok := strings.Cut(info, "cmdstat_"+command+":calls="); ok {
		fmt.Sscanf(rest, "%d", &n)
	}
	return n
}

// Flush removes all keys.
func (s *Server) Flush() {
	s.t.Helper()
	rdb := redis.NewClient(&redis.Options{Addr: s.Address})
	defer rdb.Close()
	if err := rdb.FlushAll(context.Background()).Err(); err != nil {
		s.t.Fatal(err)
	}
}

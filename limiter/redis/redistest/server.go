// Package redistest runs a real redis-server for tests.
package redistest

import (
	"context"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"sluice/internal/testkit"

	"github.com/redis/go-redis/v9"
)

// Server is a running redis-server.
type Server struct {
	Address string
	t       testing.TB
	process *testkit.Process
	command testkit.Command
}

// Start runs a server on a free port of the loopback interface until the test ends. Without redis-server, the
// test fails.
func Start(t testing.TB) *Server {
	t.Helper()
	return StartWith(t)
}

// StartWith is Start with further arguments of redis-server, which take precedence over the usual ones.
func StartWith(t testing.TB, args ...string) *Server {
	t.Helper()
	return start(t, "", args)
}

// StartFile runs a server with the settings of a configuration file and no others, in the directory of that file.
// address is the one at which the file makes it listen.
func StartFile(t testing.TB, path, address string) *Server {
	t.Helper()
	s := &Server{Address: address, t: t}
	s.command = testkit.Command{Path: "redis-server", Args: []string{path}, Dir: filepath.Dir(path)}
	s.Run()
	return s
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

// start runs a server with a configuration file, which may be empty for none, the usual arguments and further ones.
func start(t testing.TB, config string, args []string) *Server {
	t.Helper()
	s := &Server{Address: testkit.FreeAddr(t), t: t, command: testkit.Command{Path: "redis-server"}}
	if config != "" {
		s.command.Args = []string{config}
	}
	_, port, _ := net.SplitHostPort(s.Address)
	usual := []string{"--port", port, "--bind", "127.0.0.1", "--save", "", "--appendonly", "no", "--dir", t.TempDir()}
	s.command.Args = slices.Concat(s.command.Args, usual, args)
	s.Run()
	return s
}

// Run starts the server at its address. It is empty, except for what a member of a Redis Cluster knows about
// the cluster.
func (s *Server) Run() {
	s.t.Helper()
	s.process = testkit.Start(s.t, s.command)
	s.t.Cleanup(s.process.Kill) // a suspended server would ignore SIGTERM
	s.process.WaitOutput("eady to accept connections|Sentinel ID is", testkit.Timeout)
}

// Kill kills the server.
func (s *Server) Kill() { s.process.Kill() }

// Stop suspends the server: it accepts connections and does not answer.
func (s *Server) Stop() { s.process.Signal(syscall.SIGSTOP) }

// Continue ends Stop.
func (s *Server) Continue() { s.process.Signal(syscall.SIGCONT) }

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

package pgtest

import (
	"os"
	"path/filepath"
	"testing"
)

// Standby starts an asynchronous standby of the server. It runs until the test ends.
func (s *Server) Standby(t testing.TB) *Server {
	t.Helper()
	standby := prepare(t)
	t.Cleanup(standby.end)
	standby.Follow(s)
	return standby
}

// Follow replaces the server's data with a copy of the primary's, and starts it as an asynchronous standby.
func (s *Server) Follow(primary *Server) {
	s.t.Helper()
	s.Kill()
	data := filepath.Join(s.dir, "data")
	if err := os.RemoveAll(data); err != nil {
		s.t.Fatal(err)
	}
	backup := s.command("pg_basebackup", "-D", data, "-h", "127.0.0.1", "-p", primary.port, "-U", "sluice",
		"--write-recovery-conf", "--checkpoint=fast", "--no-sync", "--no-manifest")
	if out, err := backup.CombinedOutput(); err != nil {
		s.t.Fatalf("pgtest: pg_basebackup: %v\n%s", err, out)
	}
	s.Run()
}

// Promote makes a running standby a primary.
func (s *Server) Promote() {
	s.t.Helper()
	if out, err := s.command("pg_ctl", "promote", "-D", filepath.Join(s.dir, "data")).CombinedOutput(); err != nil {
		s.t.Fatalf("pgtest: pg_ctl promote: %v\n%s", err, out)
	}
}

// Addr returns the server's host and port.
func (s *Server) Addr() string { return "127.0.0.1:" + s.port }

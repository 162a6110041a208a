package peers

import (
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"sluice/test/internal/bound"
)

// ServiceManager receives the messages for a service manager (sd_notify(3)).
type ServiceManager struct {
	t    *testing.T
	conn *net.UnixConn
	Path string

	HearsExtensions bool // of the start's timeout
}

func StartServiceManager(t *testing.T) *ServiceManager {
	t.Helper()
	dir, err := os.MkdirTemp("", "notify") // t.TempDir may be too long for a socket
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	m := &ServiceManager{t: t, Path: filepath.Join(dir, "socket")}
	if m.conn, err = net.ListenUnixgram("unixgram", &net.UnixAddr{Name: m.Path, Net: "unixgram"}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { m.conn.Close() })
	return m
}

// Hears waits for the next message and returns its assignments.
func (m *ServiceManager) Hears() map[string]string {
	m.t.Helper()
	buf := make([]byte, 4096)
	if err := m.conn.SetReadDeadline(time.Now().Add(bound.Wait(30 * time.Second))); err != nil {
		m.t.Fatal(err)
	}
	n, err := m.conn.Read(buf)
	if err != nil {
		m.t.Fatalf("the service manager got no message: %v", err)
	}
	message := assignments(buf[:n])
	if message["EXTEND_TIMEOUT_USEC"] != "" && !m.HearsExtensions { // any start can take long on a slow machine
		return m.Hears()
	}
	return message
}

// Heard returns the assignments of the next message, which must have arrived already.
func (m *ServiceManager) Heard() map[string]string {
	m.t.Helper()
	raw, err := m.conn.SyscallConn()
	if err != nil {
		m.t.Fatal(err)
	}
	buf, n := make([]byte, 4096), 0
	var received error
	if err := raw.Control(func(fd uintptr) { n, _, received = unix.Recvfrom(int(fd), buf, unix.MSG_DONTWAIT) }); err != nil {
		m.t.Fatal(err)
	}
	if received != nil {
		m.t.Fatalf("the service manager has not got a message yet: %v", received)
	}
	return assignments(buf[:n])
}

func assignments(message []byte) map[string]string {
	got := make(map[string]string)
	for line := range strings.Lines(string(message)) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		got[name] = value
	}
	return got
}

// Wants checks that the next message has exactly these assignments. The values are regular expressions.
func (m *ServiceManager) Wants(want map[string]string) {
	m.t.Helper()
	got := m.Hears()
	for name, pattern := range want {
		if value, said := got[name]; !said || !regexp.MustCompile("^(?:"+pattern+")$").MatchString(value) {
			m.t.Errorf("the service manager got %v, want %s=%s", got, name, pattern)
		}
	}
	if len(got) != len(want) {
		m.t.Errorf("the service manager got %v, want %d assignments", got, len(want))
	}
}

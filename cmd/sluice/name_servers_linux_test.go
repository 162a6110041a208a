package main

import (
	"errors"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"sluice/internal/testkit/long"
)

// The test runs itself again, with a resolv.conf of its own. It sends no query.
func TestOnlyTheFirstOfSeveralNameServersIsGivenUpEarly(t *testing.T) {
	long.Needs(t, "unshare")
	const variable = "SLUICE_TEST_RESOLV_CONF"
	file := os.Getenv(variable)
	if file == "" {
		c := exec.Command("unshare", "--user", "--map-root-user", "--mount", "sh", "-ec",
			`: >"$`+variable+`"; mount --bind "$`+variable+`" /etc/resolv.conf; exec "$@"`,
			"sh", os.Args[0], "-test.run=^"+t.Name()+"$")
		c.Env = append(os.Environ(), variable+"="+filepath.Join(t.TempDir(), "resolv.conf"))
		if output, err := c.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, output)
		}
		return
	}
	dial := func(settings, address string) net.Conn {
		if err := os.WriteFile(file, []byte(settings), 0o600); err != nil {
			t.Fatal(err)
		}
		conn, err := dialNameServer(t.Context(), "udp", address)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		return conn
	}
	const one, two = "nameserver 127.0.0.51\n", "nameserver 127.0.0.51\nnameserver 127.0.0.52\n"
	awaited := map[string]net.Conn{
		"the only one":            dial(one, "127.0.0.51:53"),
		"one that is named twice": dial(one+one, "127.0.0.51:53"),
		"the second":              dial(two, "127.0.0.52:53"),
		"one with a long timeout": dial(two+"options timeout:6\n", "127.0.0.51:53"),
	}
	first := dial(two, "127.0.0.51:53")
	_ = first.SetDeadline(time.Now().Add(time.Minute))
	if _, err := first.Read(make([]byte, 1)); !errors.Is(err, net.ErrClosed) {
		t.Errorf("the wait for the first ends with %v, want a closed connection", err)
	}
	for name, conn := range awaited {
		if err := conn.SetDeadline(time.Time{}); err != nil {
			t.Errorf("%s was given up: %v", name, err)
		}
	}
}

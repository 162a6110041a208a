package main

import (
	"errors"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"sluice/internal/must"
)

func TestOnlyANameServerThatWasSilentAndHasASuccessorIsHurried(t *testing.T) {
	server := must.Get(net.ListenPacket("udp", "127.0.0.1:0"))
	defer server.Close()
	address := server.LocalAddr().String()
	s := &nameServers{resolvConf: filepath.Join(t.TempDir(), "resolv.conf")}
	const first, other = "nameserver 127.0.0.1\n", "nameserver 127.0.0.2\n"
	dial := func(settings, when string, wantHurried bool) net.Conn {
		t.Helper()
		if err := os.WriteFile(s.resolvConf, []byte(settings), 0o600); err != nil {
			t.Fatal(err)
		}
		conn := must.Get(s.dial(t.Context(), "udp", address))
		t.Cleanup(func() { conn.Close() })
		if got := conn.(*nameServerConn).hurried; got != wantHurried {
			t.Fatalf("%s: hurried is %v, want %v", when, got, wantHurried)
		}
		return conn
	}
	timeOut := func(conn net.Conn) {
		t.Helper()
		if _, err := conn.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Fatalf("the read ends with %v, want a timeout", err)
		}
	}

	conn := dial(first+other, "at first", false)
	_ = conn.SetDeadline(time.Now())
	timeOut(conn)
	dial(first, "as the only server", false)
	dial(first+first, "named twice", false)
	dial(other+first, "as the last server", false)
	timeOut(dial(first+other, "after a timeout", true)) // it has no deadline but the short one

	dial(first+other, "while it is silent", true)
	s.timedOut.Store(address, time.Now().Add(-silentFor))
	conn = dial(first+other, "a minute later", false)
	s.timedOut.Store(address, time.Now())
	must.Get(server.WriteTo([]byte{1}, conn.LocalAddr()))
	must.Get(conn.Read(make([]byte, 1)))
	dial(first+other, "after a response", false)
}

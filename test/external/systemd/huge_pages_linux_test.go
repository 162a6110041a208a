package systemd

import (
	"bytes"
	"fmt"
	"net"
	"os"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"sluice/internal/testkit"
	"sluice/test/internal/gateways"
)

// The gateway says nothing if it cannot make huge pages, so only this test would notice that the unit forbids a call.
func TestTheUnitAllowsHugePages(t *testing.T) {
	requireHugePages(t)
	u := startUnit(t, testkit.Sluice(t), gateways.PatientConfig)
	u.awaitHugePagesInACrowd()
	u.awaitEnd(u.reload())
	u.awaitHugePagesInACrowd()
}

// awaitHugePagesInACrowd opens connections, whose memory is denser than that of an idle node.
func (u *unit) awaitHugePagesInACrowd() {
	u.t.Helper()
	for i := range 3000 {
		from := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 1, byte(1+i%250))}}
		c, err := from.Dial("tcp", strings.TrimPrefix(u.gateway.URL, "http://"))
		if err != nil {
			u.t.Fatal(err)
		}
		defer c.Close()
		fmt.Fprint(c, "GET /readyz HTTP/1.1\r\nHost: gateway\r\n\r\n")
	}
	someHugePages := regexp.MustCompile(`AnonHugePages: +[1-9]`)
	testkit.Await(u.t, "the gateway has huge pages", func() bool {
		memory, _ := os.ReadFile(fmt.Sprintf("/proc/%d/smaps_rollup", gateways.PID(u.t, u.gateway)))
		return someHugePages.Match(memory)
	})
}

func requireHugePages(t *testing.T) {
	t.Helper()
	_, _, errno := unix.Syscall(unix.SYS_MADVISE, 0, 0, unix.MADV_COLLAPSE)
	enabled, _ := os.ReadFile("/sys/kernel/mm/transparent_hugepage/enabled")
	if errno != 0 || bytes.Contains(enabled, []byte("[never]")) {
		t.Fatalf("this test needs Linux 6.1 with transparent huge pages: madvise says %q, and the host %q", errno, enabled)
	}
}

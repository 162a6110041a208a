package clustertest

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"runtime"
	"syscall"

	"golang.org/x/sys/unix"
)

const (
	// NodeAddress is the address of the nodes, and so of the API server and of DNS.
	NodeAddress = "192.0.2.1"

	outsideAddress = "203.0.113.1"
	podNetwork     = "10.244.0.0/16"
	serviceNetwork = "10.96.0.0/16"
	apiService     = "10.96.0.1"

	isolatedVariable = "SLUICE_TEST_ISOLATED"
)

// connect defines a shell function that makes the network namespace $1 with the address $2, behind the node.
const connect = `connect() {
	ip netns add "$1"
	ip link add name "$1" up type veth peer name eth0 netns "$1"
	ip route add "$2" dev "$1" src ` + NodeAddress + `
	printf '%s\n' "link set lo up" "link set eth0 up" "address add $2 dev eth0" \
		"route add default via ` + NodeAddress + ` dev eth0 onlink" | ip -netns "$1" -batch -
}
`

// nodeSetup prepares the namespaces. The default route ends at an interface with nothing behind it; without one, the
// kernel would refuse addresses of Services before kube-proxy's rules translate them.
const nodeSetup = connect + `
mount -t tmpfs tmpfs /run
ip link set lo up
ip link add name uplink up type veth peer name nowhere
ip link set nowhere up
ip address add ` + NodeAddress + ` dev uplink
ip route add default dev uplink
echo 1 >/proc/sys/net/ipv4/ip_forward
connect outside ` + outsideAddress + `
exec "$0" "$@"
`

// Isolated reports whether this process was started by [Isolate].
func Isolated() bool { return os.Getenv(isolatedVariable) != "" }

// Isolate runs this program again with further variables, in new namespaces for the network, mounts and processes.
func Isolate(variables ...string) error {
	args := []string{"--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc", "sh", "-ec", nodeSetup}
	cmd := exec.Command("unshare", append(args, os.Args...)...)
	cmd.Env = append(append(os.Environ(), isolatedVariable+"=1"), variables...)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	runtime.LockOSThread() // Pdeathsig is about the thread
	defer runtime.UnlockOSThread()
	return cmd.Run()
}

// DialFromOutside connects from a machine that is no part of the cluster, by way of the first node. kube-proxy applies
// externalTrafficPolicy only to such connections.
func DialFromOutside(ctx context.Context, network, address string) (conn net.Conn, err error) {
	namespace, err := os.Open("/run/netns/outside")
	if err != nil {
		return nil, err
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread() // and never unlocked, so that the thread ends with the goroutine
		if err = errors.Join(unix.Setns(int(namespace.Fd()), unix.CLONE_NEWNET), namespace.Close()); err != nil {
			err = fmt.Errorf("leave the cluster: %w", err)
			return
		}
		conn, err = new(net.Dialer).DialContext(ctx, network, address)
	}()
	<-done
	return conn, err
}

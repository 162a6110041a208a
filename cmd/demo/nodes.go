package demo

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"sluice/internal/wait"
	"sluice/node/upgrade"
)

// maxDemoNodes is limited by the distance of the default ports.
const maxDemoNodes = 8

// demoNode is one gateway process, in demo.json.
type demoNode struct {
	Name    string            `json:"name"`
	Address string            `json:"address"`
	Admin   string            `json:"admin"`
	PIDFile string            `json:"pid_file"`
	Log     string            `json:"log"`
	Env     map[string]string `json:"env,omitempty"` // the variables for sluice.yaml

	Ports nodePorts `json:"-"`
	data  string    // its data directory
}

// nodePorts are the ports of a node's listeners.
type nodePorts struct{ Gateway, Admin, Gossip int }

// portsOf returns the ports of the node with an index. base is as in plan.
func portsOf(i, base int) nodePorts {
	switch {
	case base == 0:
		return nodePorts{Gateway: 8080 + i, Admin: 9090 + i, Gossip: 7946 + i}
	case i == 0: // the first four ports are the same with and without a cluster
		return nodePorts{Gateway: base, Admin: base + 1, Gossip: base + 4}
	}
	first := base + 2 + 3*i
	return nodePorts{Gateway: first, Admin: first + 1, Gossip: first + 2}
}

// plan gives all parts their ports and files. base is the first port; 0 means the ports in the documentation.
func (d *demo) plan(nodes, base int) {
	url := func(port int) string { return "http://" + loopback(port) }
	d.issuerPort, d.upstreamPort = 9099, 9098
	if base > 0 {
		d.issuerPort, d.upstreamPort = base+2, base+3
	}
	for i := range nodes {
		ports := portsOf(i, base)
		n := &demoNode{
			Name:    "demo",
			Address: url(ports.Gateway),
			Admin:   url(ports.Admin),
			Log:     d.file("gateway.log"),
			Ports:   ports,
			data:    d.file("data"),
		}
		if nodes > 1 {
			number := strconv.Itoa(i + 1)
			n.Name = "demo-" + number
			n.data = d.file("node-" + number)
			n.Log = filepath.Join(n.data, "gateway.log")
			n.Env = map[string]string{
				"NODE":         number,
				"GATEWAY_PORT": strconv.Itoa(ports.Gateway),
				"ADMIN_PORT":   strconv.Itoa(ports.Admin),
				"GOSSIP_PORT":  strconv.Itoa(ports.Gossip),
			}
		}
		n.PIDFile = filepath.Join(n.data, "sluice.pid")
		d.Nodes = append(d.Nodes, n)
	}
	d.Issuer = url(d.issuerPort)
	d.Upstream = url(d.upstreamPort)
	d.Gateway = d.First().Address
	d.Admin = d.First().Admin
	d.Token = filepath.Join(d.First().data, "admin.token")
}

// demoPortCount returns how many consecutive ports the demo needs.
func demoPortCount(nodes int) int {
	if nodes == 1 {
		return 4
	}
	return 2 + 3*nodes
}

// restartDelay is how long a node that has ended stays down.
const restartDelay = 5 * time.Second

// supervise stops a node when ctx ends. It restarts one that ends before, once a cluster has started; otherwise it
// returns that end as an error.
func (d *demo) supervise(ctx context.Context, n *demoNode, p *gatewayProcess) error {
	for {
		var err error
		select {
		case <-ctx.Done():
			p.stop()
			return nil
		case err = <-p.ended:
			p.liveness.Close()
		}
		what := fmt.Errorf("the gateway %s ended; its log is %s", n.Name, n.Log)
		if err != nil {
			what = fmt.Errorf("the gateway %s ended (%w); its log is %s", n.Name, err, n.Log)
		}
		if !d.Cluster() || !d.started.Load() {
			return what
		}
		fmt.Fprintf(d.out, "%v; it is started again in %v\n", what, restartDelay)
		if err := wait.Sleep(ctx, restartDelay); err != nil {
			return err
		}
		p, err = d.startNode(n)
		if err != nil {
			return err
		}
	}
}

// gatewayProcess is one gateway: a process and, after upgrades, its successors. They all have one end of a
// socket as their standard input, and the demo has the other. So the gateway notices when the demo ends in
// any way, and the demo notices when the last process has ended.
type gatewayProcess struct {
	liveness *net.UnixConn
	ended    chan error // result of the first process, sent when the last one has ended; then closed
	pidFile  string     // of the process that serves
}

// stop stops the gateway as an operator would, and kills it if it does not end.
func (p *gatewayProcess) stop() {
	p.liveness.CloseWrite() // it may have ended
	select {
	case <-p.ended:
	case <-time.After(10 * time.Second):
		if pid, err := upgrade.ReadPID(p.pidFile); err == nil {
			syscall.Kill(pid, syscall.SIGKILL) // it may have ended
		}
	}
	p.liveness.Close()
	<-p.ended
}

// startNode runs this binary as a gateway in its own process.
func (d *demo) startNode(n *demoNode) (*gatewayProcess, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	log, err := os.OpenFile(n.Log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return nil, err
	}
	defer log.Close()
	liveness, childEnd, err := upgrade.SocketPair()
	if err != nil {
		return nil, err
	}
	defer childEnd.Close()
	cmd := exec.Command(self, "serve", "--config", d.file("sluice.yaml"), "--stop-with-stdin")
	cmd.Stdin = childEnd
	cmd.Stdout = log
	cmd.Stderr = log
	// In its own process group, Ctrl-C in the terminal does not reach it before the demo has told it to drain.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Env = os.Environ()
	for name, value := range n.Env {
		cmd.Env = append(cmd.Env, name+"="+value)
	}
	if err := cmd.Start(); err != nil {
		liveness.Close()
		return nil, fmt.Errorf("start the gateway %s: %w", n.Name, err)
	}
	c := &gatewayProcess{liveness: liveness.(*net.UnixConn), ended: make(chan error, 1), pidFile: n.PIDFile}
	go func() {
		err := cmd.Wait()
		_, _ = io.Copy(io.Discard, c.liveness) // until no process has the other end
		c.ended <- err
		close(c.ended)
	}()
	return c, nil
}

// findRedis returns the address of a Redis that answers, or "".
func findRedis(wanted string) (string, error) {
	const usual = "127.0.0.1:6379"
	switch {
	case wanted == "auto" && pingRedis(usual) == nil:
		return usual, nil
	case wanted == "auto", wanted == "off":
		return "", nil
	}
	if err := pingRedis(wanted); err != nil {
		return "", fmt.Errorf("--redis %s: %w", wanted, err)
	}
	return wanted, nil
}

// pingRedis returns an error unless a Redis answers without a password.
func pingRedis(address string) error {
	c, err := net.DialTimeout("tcp", address, time.Second)
	if err != nil {
		return err
	}
	defer c.Close()
	if err := c.SetDeadline(time.Now().Add(time.Second)); err != nil {
		return err
	}
	if _, err := io.WriteString(c, "PING\r\n"); err != nil {
		return err
	}
	reply, err := bufio.NewReader(io.LimitReader(c, 256)).ReadString('\n')
	if err != nil {
		return err
	}
	if !strings.HasPrefix(reply, "+PONG") {
		return fmt.Errorf("not a usable Redis: it answered %q", strings.TrimSpace(reply))
	}
	return nil
}

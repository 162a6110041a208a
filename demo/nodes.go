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
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"sluice/node/upgrade"
)

// maxDemoNodes is limited by the distance of the default ports.
const maxDemoNodes = 8

// demoPorts has a node of the demo and its ports.
type demoPorts struct {
	Number                 int
	Name                   string
	Gateway, Admin, Gossip int
}

// demoNode is one gateway process, in demo.json.
type demoNode struct {
	Name    string            `json:"name"`
	Address string            `json:"address"`
	Admin   string            `json:"admin"`
	PIDFile string            `json:"pid_file"`
	Log     string            `json:"log"`
	Env     map[string]string `json:"env,omitempty"` // the variables for sluice.yaml
}

// assignPorts creates the nodes. base is the first port; 0 means the ports in the documentation.
func (d *demo) assignPorts(nodes, base int) {
	d.Issuer, d.Upstream = 9099, 9098
	if base > 0 {
		d.Issuer, d.Upstream = base+2, base+3
	}
	for i := range nodes {
		n := demoPorts{Number: i + 1, Name: "demo", Gateway: 8080 + i, Admin: 9090 + i, Gossip: 7946 + i}
		if base > 0 {
			// The first four ports are the same with and without a cluster.
			n.Gateway, n.Admin, n.Gossip = base+2+3*i, base+3+3*i, base+4+3*i
			if i == 0 {
				n.Gateway, n.Admin = base, base+1
			}
		}
		if nodes > 1 {
			n.Name = fmt.Sprintf("demo-%d", i+1)
		}
		d.Nodes = append(d.Nodes, n)
	}
}

// demoPortCount returns how many consecutive ports the demo needs.
func demoPortCount(nodes int) int {
	if nodes == 1 {
		return 4
	}
	return 2 + 3*nodes
}

// ports returns all ports of the demo.
func (d *demo) ports() []int {
	list := []int{d.Issuer, d.Upstream}
	for _, n := range d.Nodes {
		list = append(list, n.Gateway, n.Admin)
		if d.Cluster() {
			list = append(list, n.Gossip)
		}
	}
	return list
}

// data returns the node's data directory.
func (p demoPorts) data(d *demo) string {
	if d.Cluster() {
		return d.file(fmt.Sprintf("node-%d", p.Number))
	}
	return d.file("data")
}

func (p demoPorts) pidFile(d *demo) string { return filepath.Join(p.data(d), "sluice.pid") }

func (p demoPorts) log(d *demo) string {
	if d.Cluster() {
		return filepath.Join(p.data(d), "gateway.log")
	}
	return d.file("gateway.log")
}

// env returns the node's variables for the configuration.
func (p demoPorts) env(d *demo) map[string]string {
	if !d.Cluster() {
		return nil
	}
	return map[string]string{
		"NODE": fmt.Sprint(p.Number), "GATEWAY_PORT": fmt.Sprint(p.Gateway), "ADMIN_PORT": fmt.Sprint(p.Admin), "GOSSIP_PORT": fmt.Sprint(p.Gossip),
	}
}

// demoNodes are the gateway processes of a demo.
type demoNodes struct {
	d      *demo
	failed chan<- error
	begun  atomic.Bool // all nodes have been ready

	mu          sync.Mutex // guards the fields below
	children    []*gatewayProcess
	stopping    bool
	supervisors sync.WaitGroup
}

// restartDelay is how long a node that has ended stays down.
const restartDelay = 5 * time.Second

// start starts all nodes. In a cluster that has begun, a node that ends is started again. Otherwise it ends the demo.
func (d *demoNodes) start() error {
	for i, n := range d.d.Nodes {
		c, err := d.d.startNode(n)
		if err != nil {
			return err
		}
		d.mu.Lock()
		d.children = append(d.children, c)
		d.mu.Unlock()
		d.supervisors.Go(func() { d.supervise(i, n, c) })
	}
	return nil
}

// supervise waits for a node to end and starts it again.
func (d *demoNodes) supervise(i int, n demoPorts, c *gatewayProcess) {
	for {
		err := <-c.ended
		d.mu.Lock()
		stopping := d.stopping
		d.mu.Unlock()
		if stopping {
			return
		}
		what := fmt.Errorf("the gateway %s ended; its log is %s", n.Name, n.log(d.d))
		if err != nil {
			what = fmt.Errorf("the gateway %s ended (%w); its log is %s", n.Name, err, n.log(d.d))
		}
		if !d.d.Cluster() || !d.begun.Load() {
			d.failed <- what
			return
		}
		fmt.Fprintf(d.d.out, "%v; it is started again in %v\n", what, restartDelay)
		time.Sleep(restartDelay)
		d.mu.Lock()
		if d.stopping {
			d.mu.Unlock()
			return
		}
		c.liveness.Close()
		if c, err = d.d.startNode(n); err == nil {
			d.children[i] = c
		}
		d.mu.Unlock()
		if err != nil {
			d.failed <- err
			return
		}
	}
}

// stop stops all nodes at the same time.
func (d *demoNodes) stop() {
	d.mu.Lock()
	d.stopping = true
	children := d.children
	d.mu.Unlock()
	var all sync.WaitGroup
	for _, c := range children {
		all.Go(c.stop)
	}
	all.Wait()
	d.supervisors.Wait()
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
	p.liveness.CloseWrite() //nolint:errcheck // it may have ended
	select {
	case <-p.ended:
	case <-time.After(10 * time.Second):
		if pid, err := upgrade.ReadPID(p.pidFile); err == nil {
			syscall.Kill(pid, syscall.SIGKILL) //nolint:errcheck // it may have ended
		}
	}
	p.liveness.Close()
}

// startNode runs this binary as a gateway in its own process.
func (d *demo) startNode(n demoPorts) (*gatewayProcess, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	log, err := os.OpenFile(n.log(d), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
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
	cmd.Stdin, cmd.Stdout, cmd.Stderr = childEnd, log, log
	// In its own process group, Ctrl-C in the terminal does not reach it before the demo has told it to drain.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Env = os.Environ()
	for name, value := range n.env(d) {
		cmd.Env = append(cmd.Env, name+"="+value)
	}
	if err := cmd.Start(); err != nil {
		liveness.Close()
		return nil, fmt.Errorf("start the gateway %s: %w", n.Name, err)
	}
	c := &gatewayProcess{liveness: liveness.(*net.UnixConn), ended: make(chan error, 1), pidFile: n.pidFile(d)}
	go func() {
		err := cmd.Wait()
		_, _ = io.Copy(io.Discard, c.liveness) // until no process has the other end
		c.ended <- err
		close(c.ended)
	}()
	return c, nil
}

// findRedis returns the address of a Redis that answers, or "".
func findRedis(ctx context.Context, wanted string) (string, error) {
	const usual = "127.0.0.1:6379"
	switch wanted {
	case "off":
		return "", nil
	case "auto":
		if err := pingRedis(ctx, usual); err != nil {
			return "", nil
		}
		return usual, nil
	}
	if err := pingRedis(ctx, wanted); err != nil {
		return "", fmt.Errorf("--redis %s: %w", wanted, err)
	}
	return wanted, nil
}

// pingRedis returns an error unless a Redis answers without a password.
func pingRedis(ctx context.Context, address string) error {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	c, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return err
	}
	defer c.Close()
	deadline, _ := ctx.Deadline()
	if err := c.SetDeadline(deadline); err != nil {
		return err
	}
	if _, err := io.WriteString(c, "PING\r\n"); err != nil {
		return err
	}
	answer, err := bufio.NewReader(io.LimitReader(c, 256)).ReadString('\n')
	if err == nil && !strings.HasPrefix(answer, "+PONG") {
		err = fmt.Errorf("not a usable Redis: it answered %q", strings.TrimSpace(answer))
	}
	return err
}

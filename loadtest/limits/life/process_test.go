package life

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"sluice/internal/atomicfile"
	"sluice/internal/testkit"
)

// gateway is one node. Only ready may be used while a change is in progress.
type gateway struct {
	c                     *processes
	name, dir             string
	listen, admin, gossip string
	binary                string
	process               *testkit.Process
	ready                 atomic.Bool // it gets requests
}

func (g *gateway) path(name string) string { return filepath.Join(g.dir, name) }

const configText = `
node: {name: %s, data_dir: %q}
listeners: [{address: %q}]
admin: {address: %q, token: ` + operatorToken + `}
cluster: {bind: %q, join: [%s], secret: "bGlmZS1vZi1hLWNsdXN0ZXItMDEyMzQ1Njc4OWFiY2Q=", nodes: %d}
routes: [{path: /export, service: app, cost: %d}, {path: /*, service: app}]
logs: {access: {file: "off"}}
waf: {mode: "off", detector: {mode: "off"}}
%s`

// configure writes the present configuration of the cluster, and installs the binary.
func (g *gateway) configure() error {
	text := fmt.Sprintf(configText, g.name, g.path("data"), g.listen, g.admin, g.gossip, g.c.gossipAddresses(),
		MinNodes, ExportCost, g.c.sharedConfig())
	if err := atomicfile.Write(g.path("sluice.yaml"), []byte(text), 0o600); err != nil {
		return err
	}
	if err := os.Symlink(g.binary, g.path("next")); err != nil {
		return err
	}
	return os.Rename(g.path("next"), g.path("sluice"))
}

func (g *gateway) start() error {
	if err := g.configure(); err != nil {
		return err
	}
	args := []string{"serve", "--config", g.path("sluice.yaml")}
	g.process = testkit.Start(g.c.t, testkit.Command{Path: g.path("sluice"), Args: args, Dir: g.dir})
	var ended error
	err := until(g.name+" is ready", func() bool {
		select {
		case <-g.process.Exited():
			ended = fmt.Errorf("%s has ended", g.name)
			return true
		default:
			return g.c.call(g, http.MethodGet, "/readyz", nil) == nil
		}
	})
	err = errors.Join(err, ended)
	g.ready.Store(err == nil)
	return err
}

// pid returns the process that serves.
func (g *gateway) pid() int {
	text, _ := os.ReadFile(g.path("data/sluice.pid")) // 0 says that there is none
	first, _, _ := strings.Cut(strings.TrimSpace(string(text)), "\n")
	pid, _ := strconv.Atoi(first)
	return pid
}

func (g *gateway) upgrade() error {
	if err := g.configure(); err != nil {
		return err
	}
	before := g.pid()
	if before <= 0 {
		return fmt.Errorf("%s has no pid file", g.name)
	}
	if err := syscall.Kill(before, syscall.SIGHUP); err != nil {
		return err
	}
	if err := until(g.name+" is upgraded", func() bool { return g.pid() != before }); err != nil {
		return err
	}
	time.Sleep(time.Second) // as an operator would, before the next node
	return nil
}

func until(what string, so func() bool) error {
	for end := time.Now().Add(time.Minute); !so(); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(end) {
			return fmt.Errorf("not after a minute: %s", what)
		}
	}
	return nil
}

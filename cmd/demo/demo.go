// Package demo runs a complete example on this machine: gateways, a service and a token issuer.
package demo

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"sluice/cmd/cli"
	"sluice/conf"
	"sluice/internal/issuer"
	"sluice/internal/must"
)

// demo has the settings and state of the demo.
type demo struct {
	demoFile
	Dir                      string // absolute
	Secret                   string // the gossip key
	issuerPort, upstreamPort int
	rate                     float64     // generated requests per second
	token                    string      // of the operator, for all nodes
	started                  atomic.Bool // all nodes have been ready
	out                      io.Writer
}

// Cluster reports whether there are several nodes.
func (d *demo) Cluster() bool { return len(d.Nodes) > 1 }

// First returns the node whose settings are the defaults in the configuration.
func (d *demo) First() *demoNode { return d.Nodes[0] }

// demoFile is demo.json: the demo's addresses and tokens, for scripts.
type demoFile struct {
	UI       string            `json:"ui"`      // signs in to the admin UI
	Account  string            `json:"account"` // the page of self-service
	Gateway  string            `json:"gateway"`
	Admin    string            `json:"admin"`
	Issuer   string            `json:"issuer"`
	Upstream string            `json:"upstream"`
	Redis    string            `json:"redis,omitempty"` // host:port
	Token    string            `json:"admin_token_file"`
	Tokens   map[string]string `json:"tokens"`
	Steps    []demoStep        `json:"steps"`
	Nodes    []*demoNode       `json:"nodes"`
}

// demoStep is one thing that the user can try.
type demoStep struct {
	Title   string `json:"title"`
	Command string `json:"command"` // for a shell that has read tokens.env
	Expect  string `json:"expect"`  // what the command shows
	First   bool   `json:"-"`       // it is on the first screen
}

// tokenTTL is how long the printed tokens are valid.
const tokenTTL = 24 * time.Hour

const demoAudience = "https://api.sluice.example"

// Command returns the command sluice demo.
func Command() *cobra.Command {
	var d demo
	var base, nodes int
	var redis string
	cmd := &cobra.Command{
		Use:   "demo",
		Short: "Run a cluster, a service and a token issuer on this machine to try sluice",
		Long: `demo needs no other software. It starts a small service that returns what it received, a
local token issuer with real keys, and three gateway nodes in front of them, which share
quotas. It prints the address of the admin UI, which signs you in, and curl commands to
copy. It writes its configuration, tokens and a longer guide into a directory. A node that ends
is started again. Ctrl-C stops everything.

If a Redis answers on 127.0.0.1:6379, the nodes use it, with keys that begin with
"sluice:demo". Otherwise the nodes share their counts directly.`,
		Example: "  sluice demo\n  sluice demo --nodes 1\n  sluice demo --dir /tmp/demo --port-base 18000",
		Args:    cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			if nodes < 1 || nodes > maxDemoNodes {
				return cli.Usagef("--nodes %d: must be from 1 to %d", nodes, maxDemoNodes)
			}
			if !cmd.Flags().Changed("port-base") {
				base = 0
			} else if n := demoPortCount(nodes); base < 1 || base > 65536-n {
				return cli.Usagef("--port-base %d: the %d ports must be within 1 to 65535", base, n)
			}
			if d.rate < 0 || d.rate > 1000 {
				return cli.Usagef("--traffic %v: must be from 0 to 1000", d.rate)
			}
			d.Dir, err = filepath.Abs(d.Dir)
			if err != nil {
				return err
			}
			d.out = cmd.OutOrStdout()
			d.plan(nodes, base)
			if d.Cluster() {
				d.Redis, err = findRedis(redis)
				if err != nil {
					return err
				}
			}
			return d.run(cmd.Context())
		},
	}
	cmd.Flags().StringVar(&d.Dir, "dir", "demo-data", "directory for the demo's configuration, tokens and logs")
	cmd.Flags().IntVar(&nodes, "nodes", 3, "how many gateway nodes")
	cmd.Flags().IntVar(&base, "port-base", 0,
		"first of the ports to use instead of 8080, 9090, 7946 (and the following ones), 9099 and 9098")
	cmd.Flags().Float64Var(&d.rate, "traffic", 4, "generated requests per second, as data for the admin UI; 0: none")
	cmd.Flags().StringVar(&redis, "redis", "auto",
		"host:port of a Redis, off, or auto: 127.0.0.1:6379 if a Redis answers there")
	return cmd
}

// run starts the parts in the order of their dependencies. It stops them when a signal arrives or one of
// them fails.
func (d *demo) run(ctx context.Context) error {
	signalled, cancel := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
	defer cancel()
	if err := d.portsFree(); err != nil {
		return err
	}
	if err := d.prepare(); err != nil {
		return err
	}
	tokens, err := issuer.New(issuer.Options{URL: d.Issuer, Audience: demoAudience})
	if err != nil {
		return fmt.Errorf("make the issuer: %w", err)
	}
	ctx, fail := context.WithCancelCause(signalled)
	uiPath := "/ui/" + strings.ToLower(rand.Text()[:12])
	d.UI = d.Issuer + uiPath
	d.Account = d.Gateway + "/account/"
	mux := http.NewServeMux() // the issuer's paths
	mux.Handle("/", tokens)
	mux.HandleFunc("GET "+uiPath, d.openUI)
	handlers := map[int]http.Handler{d.issuerPort: mux, d.upstreamPort: http.HandlerFunc(service)}
	for port, handler := range handlers {
		stop, err := serve(port, handler, fail)
		if err != nil {
			return err
		}
		defer stop()
	}
	var parts sync.WaitGroup
	defer parts.Wait()
	defer fail(nil)
	for _, n := range d.Nodes {
		p, err := d.startNode(n)
		if err != nil {
			return err
		}
		parts.Go(func() { fail(d.supervise(ctx, n, p)) })
	}
	if d.Cluster() {
		fmt.Fprintf(d.out, "Starting %d nodes. They find each other and choose the owners of quotas; "+
			"this takes a few seconds.\n", len(d.Nodes))
	}
	for _, n := range d.Nodes {
		d.awaitReady(ctx, n)
	}
	if ctx.Err() == nil {
		d.started.Store(true)
		if err := d.write(tokens); err != nil {
			return err
		}
		if d.rate > 0 {
			parts.Go(func() { d.traffic(ctx, tokens) })
		}
		if err := d.guide(); err != nil {
			return err
		}
	}
	<-ctx.Done()
	if signalled.Err() == nil {
		return context.Cause(ctx)
	}
	_, err = fmt.Fprintln(d.out, "\nStopping.") // the nodes take a moment for that
	return err
}

// openUI signs the visitor in to the admin UI of the first node. The address contains a random key, so that
// other users of this machine do not know it.
func (d *demo) openUI(w http.ResponseWriter, r *http.Request) {
	address, err := cli.SignInLink(r.Context(), d.Admin, conf.Secret(d.token), time.Minute)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadGateway)
		return
	}
	w.Header().Set("Cache-Control", "no-store")
	http.Redirect(w, r, address, http.StatusFound)
}

func loopback(port int) string { return "127.0.0.1:" + strconv.Itoa(port) }

// portsFree checks every port before the start, so that the error names all that are in use.
func (d *demo) portsFree() error {
	var taken []string
	ports := []int{d.issuerPort, d.upstreamPort}
	for _, n := range d.Nodes {
		ports = append(ports, n.Ports.Gateway, n.Ports.Admin)
		if d.Cluster() {
			ports = append(ports, n.Ports.Gossip)
		}
	}
	for _, port := range ports {
		l, err := net.Listen("tcp", loopback(port))
		if err != nil {
			taken = append(taken, strconv.Itoa(port))
			continue
		}
		l.Close()
	}
	if len(taken) > 0 {
		return fmt.Errorf("in use on 127.0.0.1: port %s; choose others with --port-base, "+
			"such as: sluice demo --port-base 18000", strings.Join(taken, ", "))
	}
	return nil
}

// serve runs handler on a loopback port until stop is called.
func serve(port int, handler http.Handler, fail func(error)) (stop func(), err error) {
	l, err := net.Listen("tcp", loopback(port))
	if err != nil {
		return nil, err
	}
	s := &http.Server{
		Handler:           handler,
		ReadHeaderTimeout: 5 * time.Second,
		ErrorLog:          slog.NewLogLogger(slog.DiscardHandler, 0),
	}
	var serving sync.WaitGroup
	serving.Go(func() {
		if err := s.Serve(l); !errors.Is(err, http.ErrServerClosed) {
			fail(err)
		}
	})
	return func() {
		s.Close()
		serving.Wait()
	}, nil
}

func (d *demo) file(name string) string { return filepath.Join(d.Dir, name) }

// write creates the tokens and writes demo.json and tokens.env.
func (d *demo) write(tokens *issuer.Issuer) error {
	d.Tokens = make(map[string]string)
	callers := map[string]issuer.Claims{
		"standard":   {Tenant: "acme", Tier: "standard", Subject: "auth0|ann", Permissions: []string{"account:read"}},
		"premium":    {Tenant: "globex", Tier: "premium", Subject: "auth0|bob"},
		"enterprise": {Tenant: "initech", Tier: "enterprise", Subject: "auth0|eve"},
		"admin":      {Tenant: "platform", Subject: "auth0|root", Permissions: []string{"platform:admin"}},
	}
	for name, c := range callers {
		c.TTL = tokenTTL
		d.Tokens[name] = must.Get(tokens.Token(c))
	}
	d.Steps = d.steps()
	body := must.Get(json.MarshalIndent(&d.demoFile, "", "  "))
	var env strings.Builder
	for _, v := range demoVariables {
		fmt.Fprintf(&env, "%s=%s\n", v.name, d.Tokens[v.token])
	}
	return errors.Join(
		os.WriteFile(d.file("demo.json"), append(body, '\n'), 0o600),
		os.WriteFile(d.file("tokens.env"), []byte(env.String()), 0o600))
}

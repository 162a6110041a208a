package main

import (
	"context"
	"crypto/rand"
	"embed"
	"errors"
	"flag"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"text/template"
	"time"

	"golang.org/x/sys/unix"

	"sluice/internal/testkit/launch"
	"sluice/loadtest/compare/load"
	"sluice/loadtest/compare/proc"
)

//go:embed configs
var configs embed.FS

// quota is the limit of each tenant. Requests are counted, but never reach it.
const quota = 1_000_000_000

// site has the values for a configuration template.
type site struct {
	Name        string // the contestant's; its files begin with it
	Dir         string
	Host, Port  string // listens here
	Address     string // Host:Port
	Upstream    string
	Admin       string // sluice's private listener
	AdminToken  string
	Log         string // the access log; empty: none
	Verify      bool   // verify signatures
	Issuer      string
	Audience    string
	JWKS        string // file
	PublicKey   string // file
	Quota       int64
	CacheTokens int  // 0: the default
	Traces      bool // send spans of 1 % of the requests to the upstream, which accepts anything
	MaxConns    int
	Certificate string // file with a certificate and its key; empty: no TLS
	Firewall    bool
	TwoCPUs     bool
	Day         daySite

	config string // the rendered file
}

// rig is the common setup of all commands: a directory, credentials, the upstream, the programs and the started
// processes.
type rig struct {
	dir         string
	credentials *credentials
	certificate string // file for the proxies with TLS
	upstream    string
	programs    map[string]program
	proxyCPUs   []int // empty: not pinned
	loadCPUs    []int
	started     []*launch.Process
	awake       []*launch.Process // those of them that keep proxyCPUs awake, then loadCPUs
	reniced     bool              // undo Renice, because the session's task group outlives this process
}

// running is a running contestant.
type running struct {
	contestant
	site    site
	process *launch.Process // nil for the upstream itself
	tokens  []string
}

// machineOptions are the flags of all commands for the use of the machine.
type machineOptions struct {
	sluice string
	before string // another gateway binary; soak has no flag for it
	pin    bool
	awake  bool
	nice   int
}

func (o *machineOptions) flags(f *flag.FlagSet) {
	f.StringVar(&o.sluice, "sluice", "", "gateway `binary` (default: built from this module)")
	f.BoolVar(&o.pin, "pin", true, "bind the proxies to the first CPU and everything else to others")
	f.BoolVar(&o.awake, "awake", false, "keep the CPUs from going idle, for steady figures in a virtual machine")
	f.IntVar(&o.nice, "nice", 0, "nice `value` of everything measured; a negative one, as root, shields it from other work on the machine")
}

// newRig prepares everything for the contestants; close undoes it. It builds a gateway if one is needed and no
// binary is given.
func newRig(ctx context.Context, chosen []contestant, o machineOptions) (_ *rig, err error) {
	dir, err := os.MkdirTemp(scratch(), "compare-")
	if err != nil {
		return nil, err
	}
	r := &rig{dir: dir, programs: map[string]program{}}
	defer func() {
		if err != nil {
			r.close()
		}
	}()
	for name := range hints {
		r.programs[name] = findProgram(name)
	}
	if err := r.addPrograms(ctx, chosen, o); err != nil {
		return nil, err
	}
	r.credentials, err = newCredentials(dir)
	if err != nil {
		return nil, err
	}
	if len(chosen) > 0 {
		if err := r.credentials.signMany(); err != nil {
			return nil, err
		}
	}
	r.certificate, err = writeCertificate(dir)
	if err != nil {
		return nil, err
	}
	if err := configureOpenSSL(dir); err != nil {
		return nil, err
	}
	if o.pin {
		if err := r.pin(); err != nil {
			return nil, err
		}
	}
	if o.nice != 0 {
		if err := proc.Renice(o.nice); err != nil {
			return nil, err
		}
		r.reniced = true
	}
	if o.awake {
		if err := r.keepAwake(); err != nil {
			return nil, err
		}
	}
	return r, r.startUpstream(ctx)
}

// addPrograms adds this program and the gateways.
func (r *rig) addPrograms(ctx context.Context, chosen []contestant, o machineOptions) error {
	if len(chosen) > 0 && r.programs["wrk"].path == "" {
		return errors.New("wrk makes the load and is missing: " + hints["wrk"])
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	paths := map[string]string{"self": self, "sluice": o.sluice, beforeProgram: o.before}
	buildFlags := map[string][]string{"sluice": nil, unobservedProgram: {"-tags", "unobserved"}}
	for name, flags := range buildFlags {
		wanted := slices.ContainsFunc(chosen, func(c contestant) bool { return c.program == name })
		if !wanted || paths[name] != "" {
			continue
		}
		paths[name], err = buildSluice(ctx, r.dir, name, flags...)
		if err != nil {
			return err
		}
	}
	for name, path := range paths {
		if path == "" {
			continue
		}
		absolute, err := filepath.Abs(path)
		if err != nil {
			return err
		}
		r.programs[name] = program{path: absolute}
	}
	return nil
}

// scratch returns the directory for the run's files. It is in memory if there is room, so that no log waits for a
// disk. Empty means the system's temporary directory.
func scratch() string {
	const memory, room = "/dev/shm", 2 << 30
	var fs unix.Statfs_t
	if unix.Statfs(memory, &fs) != nil || uint64(fs.Bsize)*fs.Bavail < room || unix.Access(memory, unix.W_OK) != nil {
		return ""
	}
	return memory
}

// pin assigns the first CPU to the proxies and up to three others to the load and the upstream. With a single CPU,
// all share it.
func (r *rig) pin() error {
	cpus, err := proc.CPUs()
	if err != nil {
		return err
	}
	if len(cpus) < 2 {
		return nil
	}
	r.proxyCPUs, r.loadCPUs = cpus[:1], cpus[1:min(len(cpus), 4)]
	return proc.PinSelf(r.loadCPUs)
}

func (r *rig) startUpstream(ctx context.Context) error {
	address, err := launch.FreeAddr()
	if err != nil {
		return err
	}
	r.upstream = address
	command := launch.Command{Path: r.programs["self"].path, Args: []string{responderCommand, address}, CPUs: r.loadCPUs}
	_, err = r.launch(ctx, "upstream", address, command)
	return err
}

// start starts a contestant and waits until it accepts connections.
func (r *rig) start(ctx context.Context, c contestant) (*running, error) {
	run := &running{contestant: c, tokens: r.credentials.known}
	if c.distinct {
		run.tokens = r.credentials.distinct
	}
	if c.program == "" {
		run.site = site{Name: c.name, Address: r.upstream}
		return run, nil
	}
	if p := r.programs[c.program]; p.path == "" {
		return nil, fmt.Errorf("%w: %s", errMissing, p.hint)
	}
	var err error
	run.site, err = r.site(c)
	if err != nil {
		return nil, err
	}
	return run, r.run(ctx, run)
}

// run renders the configuration of a contestant that has its site, and starts its process.
func (r *rig) run(ctx context.Context, run *running) (err error) {
	c := run.contestant
	if err := run.site.render(c.config); err != nil {
		return err
	}
	command := launch.Command{
		Path: r.programs[c.program].path, Args: c.arguments(run.site), Dir: r.dir, CPUs: r.proxyCPUs,
		Env: []string{"HOME=" + r.dir, "XDG_DATA_HOME=" + r.dir, "XDG_CONFIG_HOME=" + r.dir},
	}
	if c.program == wholeProgram {
		command.Env = append(command.Env, "LD_PRELOAD="+jemalloc)
	}
	if c.twoCPUs && len(r.proxyCPUs) > 0 {
		command.CPUs = []int{r.proxyCPUs[0], r.loadCPUs[0]}
	}
	if c.program == "haproxy" && c.logs { // HAProxy logs to its standard output
		file, err := os.OpenFile(run.site.Log, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600) // append, because the file is truncated between rounds
		if err != nil {
			return err
		}
		defer file.Close()
		command.Stdout = file
	}
	run.process, err = r.launch(ctx, c.name, run.site.Address, command)
	return err
}

// errMissing means that a program is not installed on this machine.
var errMissing = errors.New("not installed")

// site returns the values for the contestant's configuration.
func (r *rig) site(c contestant) (site, error) {
	address, err := launch.FreeAddr()
	if err != nil {
		return site{}, err
	}
	admin, err := launch.FreeAddr()
	if err != nil {
		return site{}, err
	}
	host, port, _ := strings.Cut(address, ":")
	s := site{
		Name: c.name, Dir: r.dir, Host: host, Port: port, Address: address, Upstream: r.upstream,
		Admin: admin, AdminToken: rand.Text(),
		Verify: c.verifies, Issuer: r.credentials.issuer, Audience: r.credentials.audience,
		JWKS: r.credentials.jwks, PublicKey: r.credentials.publicKey,
		Quota: quota, MaxConns: 9000, // two descriptors for each must fit into 20,000
	}
	if c.logs {
		s.Log = filepath.Join(r.dir, c.name+".log")
	}
	s.Traces = c.traces
	s.Firewall = c.firewall
	s.TwoCPUs = c.twoCPUs
	if c.over != load.Plain {
		s.Certificate = r.certificate
	}
	if c.distinct {
		s.CacheTokens = cacheTokens
	}
	return s, nil
}

// render writes the configuration to the site's directory.
func (s *site) render(name string) error {
	if name == "" {
		return nil
	}
	t, err := template.ParseFS(configs, "configs/"+name)
	if err != nil {
		return err
	}
	s.config = filepath.Join(s.Dir, s.Name+"-"+name)
	file, err := os.Create(s.config)
	if err != nil {
		return err
	}
	return errors.Join(t.Execute(file, s), file.Close())
}

// launch starts a process and waits until address accepts connections.
func (r *rig) launch(ctx context.Context, name, address string, c launch.Command) (*launch.Process, error) {
	c.IfOrphaned = syscall.SIGTERM // so that nginx ends its workers
	p, err := launch.Start(c)
	if err != nil {
		return nil, err
	}
	r.started = append(r.started, p)
	err = p.Await(ctx, 15*time.Second, func() error {
		conn, err := net.DialTimeout("tcp", address, time.Second)
		if err != nil {
			return err
		}
		return conn.Close()
	})
	if err != nil {
		return nil, p.Explain(fmt.Errorf("%s: %w", name, err))
	}
	return p, nil
}

// close stops the processes in reverse order and removes the directory.
func (r *rig) close() {
	for i := len(r.started) - 1; i >= 0; i-- {
		_ = r.started[i].Stop(5 * time.Second) // a late one is killed
	}
	if r.reniced {
		_ = proc.Renice(0)
	}
	_ = os.RemoveAll(r.dir)
}

// tail returns the end of a text.
func tail(text []byte, most int) string {
	return strings.TrimSpace(string(text[max(0, len(text)-most):]))
}

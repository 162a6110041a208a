//go:build linux

package node

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/big"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"sluice/conf"
	"sluice/internal/must"
	"sluice/internal/step"
	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
	"sluice/internal/testkit/race"
	"sluice/node/upgrade"
)

// These tests make each step of a reload and of an upgrade panic, and compare the node with one that has just started.
// They know no step by name: a change that succeeds lists its steps. So they cover each new component, each new part of
// a handover, and whatever else runs through package step.

// envFaultyNode makes the test binary a node whose steps can fail. An upgrade starts the same binary again.
const envFaultyNode = "SLUICE_TEST_FAULTY_NODE"

func TestMain(m *testing.M) {
	if os.Getenv(envFaultyNode) == "" {
		os.Exit(m.Run())
	}
	if err := runFaultyNode(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func runFaultyNode() error {
	step.Fault = (&faults{atBirth: readOrEmpty("order")}).meet
	doc, problems := conf.Load("sluice.yaml")
	chain := must.Get(upgrade.Join("test", testkit.Timeout))
	if err := problems.Err(); err != nil {
		return chain.Fail(err)
	}
	return Run(context.Background(), doc, Options{Version: "test", Chain: chain})
}

// faults follows the file "order", which has a serial number and the step that is to panic. It adds each step to the
// file "steps".
type faults struct {
	atBirth string // the order of the upgrade that has started this process

	mu   sync.Mutex
	seen map[string]int // in this attempt, which begins with loading the file
}

func (f *faults) meet(name string) error {
	order, process := readOrEmpty("order"), "old"
	if order == f.atBirth {
		process = "new"
	}
	if process == "new" && strings.TrimSpace(readOrEmpty("data/sluice.pid")) == strconv.Itoa(os.Getpid()) {
		return nil // the upgrade is over
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if name == "load" || f.seen == nil {
		f.seen = map[string]int{}
	}
	f.seen[name]++
	id := fmt.Sprintf("%s process, %s %d", process, name, f.seen[name])
	steps := must.Get(os.OpenFile("steps", os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600))
	defer steps.Close()
	must.Get(fmt.Fprintln(steps, id))
	if strings.HasSuffix(order, ":"+id) {
		panic("a fault of the test")
	}
	return nil
}

func readOrEmpty(path string) string {
	text, _ := os.ReadFile(path)
	return string(text)
}

const faultsHead = `
node: {data_dir: data, drain_timeout: 1s}
admin: {address: "{{.Admin}}", token: ` + grownToken + `}
cluster: {bind: "{{.Gossip}}", secret: "{{.Secret}}"}
store: {url: "sqlite://{{.Dir}}/sluice.db"}
logs: {access: {file: access.log}}
waf: {mode: "off"}
auth: {api_keys: {}}
`

// Each of the two files has a listener that the other lacks.
const (
	firstFile = faultsHead + `
listeners: [{address: "{{.Listen}}"}, {address: "{{.First}}"}]
limits: {anonymous: {requests: 1000000}}
services: {app: {upstreams: ["{{.Upstream}}"]}}
routes: [{path: /open, service: app, auth: none}, {path: /closed, service: app}]
`
	secondFile = faultsHead + `
listeners:
  - {address: "{{.Listen}}", timeout: {idle: 7s}}
  - {address: "{{.Second}}", tls: {certificates: [{cert: cert.pem, key: key.pem}]}}
limits: {anonymous: {requests: 2000000}}
error_pages: {"404": page.html}
services:
  app: {upstreams: ["{{.Upstream}}"], health: {interval: 1h}}
  secure: {upstreams: ["https://{{.Second}}"], tls: {ca: ca.pem}}
routes: [{path: /closed, service: app, auth: none}, {path: /secure, service: secure}]
`
)

// namedFiles are those that secondFile needs.
var namedFiles = []string{"cert.pem", "key.pem", "ca.pem", "page.html"}

type faultyNode struct {
	*testkit.Gateway
	t      *testing.T
	orders int
	fresh  map[string][]string // the state after a start, by the file
}

// startFaultyNode starts a node with the first file, after a start with each file has shown what is right.
func startFaultyNode(t *testing.T) *faultyNode {
	long.Test(t)
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Connection", "close")
	}))
	t.Cleanup(service.Close)
	n := &faultyNode{t: t, fresh: map[string][]string{}}
	n.Gateway = testkit.NewCluster(t, testkit.ClusterOptions{
		Config:  secondFile,
		Command: testkit.Command{Path: must.Get(os.Executable()), Env: []string{envFaultyNode + "=1"}},
		Vars:    map[string]any{"Upstream": service.URL, "First": testkit.FreeAddr(t), "Second": testkit.FreeAddr(t)},
	}).Nodes[0]
	n.writeNamedFiles()
	n.Start()
	n.fresh[secondFile] = n.settledState()
	n.Stop()
	n.WriteConfig(t, firstFile, nil)
	n.Start()
	n.fresh[firstFile] = n.settledState()
	return n
}

func (n *faultyNode) path(name string) string { return filepath.Join(n.Dir, name) }

func (n *faultyNode) writeNamedFiles() {
	key := must.Get(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	template := &x509.Certificate{SerialNumber: big.NewInt(1), DNSNames: []string{"localhost"}, NotAfter: time.Now().AddDate(1, 0, 0)}
	der := must.Get(x509.CreateCertificate(rand.Reader, template, template, key.Public(), key))
	cert := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
	private := pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: must.Get(x509.MarshalPKCS8PrivateKey(key))})
	for i, content := range [][]byte{cert, private, cert, []byte("<p>Not here</p>")} {
		must.Do(os.WriteFile(n.path(namedFiles[i]), content, 0o600))
	}
}

// order makes a step panic in each attempt from now on. "" lets all succeed.
func (n *faultyNode) order(step string) {
	n.orders++
	must.Do(os.WriteFile(n.path("order.new"), fmt.Appendf(nil, "%d:%s", n.orders, step), 0o600))
	must.Do(os.Rename(n.path("order.new"), n.path("order")))
}

// stepsOf returns the steps of a change.
func (n *faultyNode) stepsOf(change func()) []string {
	n.order("")
	must.Do(os.WriteFile(n.path("steps"), nil, 0o600))
	change()
	steps := strings.Split(strings.TrimSpace(readOrEmpty(n.path("steps"))), "\n")
	return slices.Compact(slices.Sorted(slices.Values(steps)))
}

// call sends a request on a connection of its own, and returns the status and the body, or 0.
func call(method, url string) (int, http.Header, string) {
	r := must.Get(http.NewRequest(method, url, nil))
	if strings.Contains(url, "/api/v1/") || strings.Contains(url, "/debug/") {
		r.Header.Set("Authorization", "Bearer "+grownToken)
	}
	transport := &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
	response, err := (&http.Client{Transport: transport, Timeout: testkit.Timeout}).Do(r)
	if err != nil {
		return 0, nil, ""
	}
	defer response.Body.Close()
	body, _ := io.ReadAll(response.Body)
	return response.StatusCode, response.Header, string(body)
}

// reload saves a file, and returns the response to a reload.
func (n *faultyNode) reload(file string, wantStatus int) string {
	n.t.Helper()
	testkit.WriteTemplate(n.t, n.path("next.yaml"), file, n.Vars)
	must.Do(os.Rename(n.path("next.yaml"), n.Config))
	status, _, body := call(http.MethodPost, n.AdminURL+"/api/v1/config:reload")
	if status != wantStatus {
		n.t.Fatalf("a reload with the order %q: %d %s; want %d", readOrEmpty(n.path("order")), status, body, wantStatus)
	}
	return body
}

func (n *faultyNode) pid() int {
	return must.Get(strconv.Atoi(strings.TrimSpace(readOrEmpty(n.path("data/sluice.pid")))))
}

// upgrade returns the result of an upgrade when only one process is left.
func (n *faultyNode) upgrade() (last upgrade.Attempt) {
	history := func() (h upgrade.History) {
		_ = json.Unmarshal([]byte(readOrEmpty(n.path("data/upgrade.json"))), &h) // the caller tries again
		return h
	}
	before := history().Requested
	must.Do(syscall.Kill(n.pid(), syscall.SIGHUP))
	testkit.Await(n.t, "the upgrade has ended", func() bool {
		for _, last = range history().Attempts {
		}
		_, _, status := call(http.MethodGet, n.AdminURL+"/api/v1/status")
		return last.Covers > before && status != "" && !strings.Contains(status, `"predecessor"`)
	})
	return last
}

var (
	outermostFrame = regexp.MustCompile(`(?m)^(\d+) @.*\n(?:#.*\n)*#\t\S+\t(\S+)\+0x.*\n$`)
	starterFrame   = regexp.MustCompile(`(?m)^#\t\S+\t(sync\.\(\*WaitGroup\)\.Go|sluice/internal/task\.Start).*\n`)
	socketInode    = regexp.MustCompile(`^socket:\[(\d+)\]$`)
)

// state returns the node's responses, problems, goroutines, sockets and open files as lines.
func (n *faultyNode) state() []string {
	lines := n.descriptors() // first, because the connections of the following calls take a moment to end
	_, _, profile := call(http.MethodGet, n.AdminURL+"/debug/pprof/goroutine?debug=1")
	for _, match := range outermostFrame.FindAllStringSubmatch(starterFrame.ReplaceAllString(profile, ""), -1) {
		servesTheTest := strings.HasPrefix(match[2], "net/http.") || strings.HasSuffix(match[2], "(*Server).sweep")
		if !servesTheTest { // a connection that stays open shows as a socket
			lines = append(lines, slices.Repeat([]string{"goroutine: " + match[2]}, must.Get(strconv.Atoi(match[1])))...)
		}
	}
	for _, base := range []string{"http://" + n.Vars["Listen"].(string), "http://" + n.Vars["First"].(string), "https://" + n.Vars["Second"].(string)} {
		for _, path := range []string{"/open", "/closed", "/secure", "/absent"} {
			status, header, _ := call(http.MethodGet, base+path)
			lines = append(lines, fmt.Sprint("response: ", base, path, " ", status, " ", header.Get("X-RateLimit-Limit")))
		}
	}
	var status struct {
		Ready    bool
		Config   struct{ Hash string }
		Degraded []struct{ Name string }
	}
	_, _, body := call(http.MethodGet, n.AdminURL+"/api/v1/status")
	_ = json.Unmarshal([]byte(body), &status) // an empty status differs, too
	status.Degraded = slices.DeleteFunc(status.Degraded, func(d struct{ Name string }) bool { return d.Name == "configuration" })
	lines = append(lines, fmt.Sprintf("status: %+v", status))

	return lines
}

// unboundSocket stands for a socket that has neither a port nor a peer.
const unboundSocket = "socket: unbound"

func (n *faultyNode) descriptors() (lines []string) {
	process := fmt.Sprintf("/proc/%d/", n.pid())
	bound := map[string]string{}
	for _, table := range []string{"tcp", "tcp6", "udp", "udp6"} {
		for line := range strings.Lines(readOrEmpty(process + "net/" + table)) {
			fields := strings.Fields(line)
			bound[fields[9]] = fmt.Sprint("socket: ", table, " ", fields[1], " in state ", fields[3])
		}
	}
	database := map[string]bool{} // its pool has as many connections as were needed lately
	for _, fd := range must.Get(filepath.Glob(process + "fd/*")) {
		target, _ := os.Readlink(fd) // one that has just been closed makes the caller look again
		switch socket := socketInode.FindStringSubmatch(target); {
		case socket != nil && bound[socket[1]] != "":
			lines = append(lines, bound[socket[1]])
		case socket != nil:
			lines = append(lines, unboundSocket)
		case target == os.DevNull, strings.HasPrefix(target, "pipe:") && isInherited(fd, target):
		case strings.Contains(target, "sluice.db"):
			database["file: the database"] = true
		default:
			lines = append(lines, "file: "+digits.ReplaceAllString(strings.TrimPrefix(target, n.Dir), "N"))
		}
	}
	return slices.AppendSeq(lines, maps.Keys(database))
}

// isInherited reports whether the test has the same descriptor, as when its shell has left one open.
func isInherited(fd, target string) bool {
	own, _ := os.Readlink("/proc/self/fd/" + filepath.Base(fd))
	return own == target
}

// digits matches the parts of a path that differ between processes.
var digits = regexp.MustCompile(`[0-9A-Z]{16,}|[0-9a-f]{8,}|\d+`)

// settledState returns the state once the work of the start is over.
func (n *faultyNode) settledState() (state []string) {
	same := 0
	testkit.Eventually(n.t, testkit.Timeout, func() error {
		before := state
		state = n.state()
		same++
		if changes := surplusOf(state, before); len(changes) > 0 {
			same = 0
			return fmt.Errorf("the state keeps changing: %v", changes)
		}
		if same < 5 {
			return errors.New("the state has not been the same for long")
		}
		return nil
	})
	return state
}

// surplusOf returns how many times more often each line is in got than in want, unless that is 0.
func surplusOf(got, want []string) map[string]int {
	surplus := map[string]int{}
	for _, line := range got {
		surplus[line]++
	}
	for _, line := range want {
		surplus[line]--
	}
	maps.DeleteFunc(surplus, func(_ string, count int) bool { return count == 0 })
	return surplus
}

// isAsFresh waits until the node is like one that has started with a file.
//
// tableflip cannot forget a descriptor, only replace it. So it keeps that of the last handover and those of removed
// listeners until the process ends, without a port. These files have two such listeners.
func (n *faultyNode) isAsFresh(file, after string) {
	n.t.Helper()
	testkit.Eventually(n.t, testkit.Timeout, func() error {
		surplus := surplusOf(n.state(), n.fresh[file])
		if surplus[unboundSocket] <= 2 {
			delete(surplus, unboundSocket)
		}
		if len(surplus) == 0 {
			return nil
		}
		call(http.MethodGet, n.AdminURL+"/debug/pprof/heap?gc=1") // which closes the descriptors that were replaced
		return fmt.Errorf("after %s, the node differs from a fresh one by %s", after, must.Get(json.MarshalIndent(surplus, "", " ")))
	})
}

func TestAFailedReloadLeavesNothingBehind(t *testing.T) {
	race.Skip(t)
	t.Parallel()
	n := startFaultyNode(t)
	steps := n.stepsOf(func() { n.reload(secondFile, http.StatusOK) })
	n.reload(firstFile, http.StatusOK)
	if len(steps) < 8 {
		t.Fatalf("a reload has only the steps %q", steps)
	}
	check := func(fault string, repair func()) {
		t.Helper()
		n.isAsFresh(firstFile, fault)
		repair()
		for _, file := range []string{secondFile, firstFile} {
			n.reload(file, http.StatusOK)
			n.isAsFresh(file, fault+" and a good file")
		}
	}
	for _, step := range steps {
		n.order(step)
		if body := n.reload(secondFile, http.StatusUnprocessableEntity); !strings.Contains(body, "a bug of sluice") {
			t.Errorf("%s: the operator is told %s", step, body)
		}
		check("a panic in the "+step, func() { n.order("") })
	}
	for _, name := range namedFiles {
		must.Do(os.Rename(n.path(name), n.path("away")))
		n.reload(secondFile, http.StatusUnprocessableEntity)
		check("a missing "+name, func() { must.Do(os.Rename(n.path("away"), n.path(name))) })
	}
	taken := must.Get(net.Listen("tcp", "127.0.0.1:0"))
	defer taken.Close()
	n.reload(strings.Replace(secondFile, "limits:", fmt.Sprintf("  - {address: %q}\nlimits:", taken.Addr()), 1), http.StatusUnprocessableEntity)
	check("a port that is taken", func() {})
	t.Logf("%d steps", len(steps))
}

// upgradeStride says that one in so many steps of an upgrade fails, because each needs a process. In a long run,
// all do.
var upgradeStride = long.Size(4, 1)

func TestAFailedUpgradeLeavesNothingBehind(t *testing.T) {
	race.Skip(t)
	t.Parallel()
	n := startFaultyNode(t)
	n.reload(secondFile, http.StatusOK) // the first listener is removed, and comes back after the upgrades
	steps := n.stepsOf(func() { n.upgrade() })
	if len(steps) < 30 {
		t.Fatalf("an upgrade has only the steps %q", steps)
	}
	failed := 0
	for some := range slices.Chunk(steps, upgradeStride) {
		step := some[0]
		n.order(step)
		attempt := n.upgrade() // it succeeds without a part that only saves work
		if !attempt.OK {
			failed++
		}
		if !attempt.OK && !strings.Contains(attempt.Reason, "a bug of sluice") {
			t.Errorf("%s: the operator is told %q", step, attempt.Reason)
		}
		n.order("")
		n.isAsFresh(secondFile, "a panic in the "+step)
	}
	n.reload(firstFile, http.StatusOK)
	n.isAsFresh(firstFile, "failed upgrades and a reload")
	if attempt := n.upgrade(); !attempt.OK || failed == 0 {
		t.Fatalf("%d steps have stopped an upgrade, and the last one is %+v", failed, attempt)
	}
	n.isAsFresh(firstFile, "failed upgrades and a good one")
	t.Logf("of %d steps, one in %d has panicked, and %d have stopped the upgrade", len(steps), upgradeStride, failed)
}

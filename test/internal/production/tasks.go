package production

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
)

// An Edit changes the example's files before they are installed.
type Edit func(*Example)

// Replace returns an edit that replaces the matches of a regular expression in sluice.yaml or, if that has none, in
// api.yaml. There must be one.
func Replace(pattern, replacement string) Edit {
	return func(e *Example) {
		expression := regexp.MustCompile(pattern)
		for _, file := range []string{"sluice.yaml", "api.yaml"} {
			if text := e.Read(e.Dir, file); expression.MatchString(text) {
				e.Write(filepath.Join(e.Dir, file), expression.ReplaceAllLiteralString(text, replacement))
				return
			}
		}
		e.t.Fatalf("neither sluice.yaml nor api.yaml has %q", pattern)
	}
}

// ExpectTasks returns an edit that lets HAProxy check the addresses of some further nodes, for [Example.NewTask].
func ExpectTasks(count int) Edit {
	return func(e *Example) {
		var servers strings.Builder
		for number := 4; number < 4+count; number++ {
			ip := fmt.Sprint("127.0.1.", number)
			e.Values[fmt.Sprintf("GW%d_IP", number)] = ip
			fmt.Fprintf(&servers, "  server gw-%d %s:${GATEWAY_PORT}\n", number, ip)
		}
		e.Write(filepath.Join(e.Dir, "haproxy.cfg"), e.Read(e.Dir, "haproxy.cfg")+servers.String())
	}
}

// NewTask prepares a node as an orchestrator does: with a new name, a new address and an empty disk. It joins the
// present e.Nodes. The assignments replace those of the file environment.
func (e *Example) NewTask(assignments ...string) *Node {
	e.t.Helper()
	earlier, err := filepath.Glob(e.folder("gw-*"))
	if err != nil {
		e.t.Fatal(err)
	}
	number := len(earlier) + 1
	name, ip := fmt.Sprint("gw-", number), e.Values[fmt.Sprintf("GW%d_IP", number)]
	if ip == "" {
		e.t.Fatalf("HAProxy does not expect %s", name)
	}
	dir := e.folder(name)
	if err := os.Mkdir(dir, 0o700); err != nil {
		e.t.Fatal(err)
	}
	for _, file := range []string{"sluice.yaml", "api.yaml", "environment", "api.pem", "api-key.pem", "ca.pem"} {
		e.Write(filepath.Join(dir, file), e.Read(e.folder("gw-1"), file))
	}
	e.Output(exec.Command("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
		"-subj", "/CN="+name, "-addext", "subjectAltName=DNS:"+name+",IP:"+ip, "-days", "825",
		"-addext", "basicConstraints=critical,CA:false", "-addext", "extendedKeyUsage=serverAuth",
		"-CA", e.folder("ca.pem"), "-CAkey", e.folder("ca-key.pem"),
		"-out", filepath.Join(dir, "node.pem"), "-keyout", filepath.Join(dir, "node-key.pem")))

	// Of two assignments to one name, a process gets the later one.
	n := e.newNode(number)
	n.env = append(n.env, "NODE="+name, "NODE_IP="+ip)
	for i, member := range e.Nodes {
		memberIP, _, _ := strings.Cut(member.Address, ":")
		n.env = append(n.env, fmt.Sprintf("GW%d_IP=%s", i+1, memberIP))
	}
	n.env = append(n.env, assignments...)
	return n
}

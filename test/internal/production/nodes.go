package production

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"sluice/internal/testkit"
	"sluice/internal/testkit/launch"
)

// Node is the machine of a gateway.
type Node struct {
	Name, Dir      string
	Address, Admin string // of its listeners: host:port
	Process        *testkit.Process
	Operator       *testkit.Client // of the admin listener, with TLS

	env []string
}

func (e *Example) newNode(number int) *Node {
	ip := e.Values[fmt.Sprintf("GW%d_IP", number)]
	n := &Node{
		Name:    fmt.Sprint("gw-", number),
		Address: net.JoinHostPort(ip, e.Values["GATEWAY_PORT"]),
		Admin:   net.JoinHostPort(ip, e.Values["ADMIN_PORT"]),
	}
	n.Dir = e.folder(n.Name)
	n.env = assignment.FindAllString(e.Read(n.Dir, "environment"), -1)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(e.Read(n.Dir, "ca.pem")))
	n.Operator = testkit.NewClient(e.t, "https://"+n.Admin)
	n.Operator.HTTP.Transport.(*http.Transport).TLSClientConfig = &tls.Config{RootCAs: roots}
	return n
}

// Launch starts the process of a node, and does not wait for it.
func (e *Example) Launch(n *Node) {
	n.Process = testkit.StartNode(e.owner, &launch.Node{
		Dir: n.Dir, Config: "sluice.yaml", Command: launch.Command{Path: testkit.Sluice(e.t), Env: n.env},
	})
}

// Command runs sluice on a node's machine, and returns all that it prints. It must succeed.
func (e *Example) Command(n *Node, args ...string) string {
	e.t.Helper()
	return e.Output(e.Cmd(n, args...))
}

// Cmd prepares a call of sluice on a node's machine.
func (e *Example) Cmd(n *Node, args ...string) *exec.Cmd {
	cmd := exec.Command(testkit.Sluice(e.t), append(args, "--config", "sluice.yaml")...)
	cmd.Dir = n.Dir
	cmd.Env = append(os.Environ(), n.env...)
	return cmd
}

// ReloadWithService reloads each node with the example's file and one more service, whose route is /NAME/*.
func (e *Example) ReloadWithService(name string) {
	e.t.Helper()
	text := strings.NewReplacer(
		"\nx-route:", fmt.Sprintf("\n  %s: *service\nx-route:", name),
		"\nroutes:\n", fmt.Sprintf("\nroutes:\n  - {path: /%[1]s/*, service: %[1]s, strip: /%[1]s}\n", name),
	).Replace(e.Read(e.Dir, "api.yaml"))
	for _, n := range e.Nodes {
		e.Write(filepath.Join(n.Dir, "api.yaml"), text)
		e.Command(n, "reload")
	}
}

// AdminToken returns the token that all nodes accept.
func (e *Example) AdminToken() string {
	_, rest, _ := strings.Cut(e.Read(e.folder("secrets")), "ADMIN_TOKEN=")
	token, _, _ := strings.Cut(rest, "\n")
	return token
}

// CreateKey returns the id and the header of a new API key that every node has.
func (e *Example) CreateKey(tenant string) (id string, header testkit.Option) {
	e.t.Helper()
	out := e.Command(e.Nodes[0], "key", "create", "--tenant", tenant, "--create", "--name", "app", "-o", "json")
	var key struct{ ID, Key string }
	if err := json.NewDecoder(strings.NewReader(out[strings.Index(out, "{"):])).Decode(&key); err != nil {
		e.t.Fatalf("%v in %s", err, out)
	}
	for _, n := range e.Nodes[1:] { // a request before that would count as a guess
		testkit.Await(e.t, n.Name+" has the key", func() bool {
			return strings.Contains(e.Command(n, "key", "list", "--tenant", tenant), key.ID)
		})
	}
	return key.ID, testkit.Header("X-API-Key", key.Key)
}

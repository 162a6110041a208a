package bystander

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/maxmind/mmdbwriter/mmdbtype"

	"sluice/internal/testkit"
	"sluice/internal/testkit/geofile"
	"sluice/test/internal/production"
)

// This file has the disturbances by the operator.

// shutOut makes a change that must reject the outsiders on every node, until it is undone at the end of the round.
func (a *actor) shutOut(change, undo func(*actor)) {
	outsider := a.address(outsiders)
	// Another disturbance may shut the outsider out as well, so this check waits for the end of all.
	a.atRecovery(func(a *actor) { a.awaitStatus(a.Nodes, outsider, http.StatusOK, get("/health")) })
	a.atEnd(undo)
	change(a)
	a.awaitStatus(a.Nodes, outsider, http.StatusForbidden, get("/health"))
}

// change runs a command that changes a policy. It waits first until the node has its database back.
func (a *actor) change(args ...string) {
	a.t.Helper()
	testkit.Eventually(a.t, testkit.Timeout, func() error {
		body, err := a.ask(a.Nodes[0], "/readyz")
		if bytes.Contains(body, []byte(`"name":"store"`)) {
			return fmt.Errorf("the database is not back: %s", body)
		}
		return err
	})
	a.Command(a.Nodes[0], args...)
}

// addDenylist denies the private networks too, as FireHOL's level 1 does. The load balancer is in one of them.
func addDenylist(a *actor) {
	networks := "10.0.0.0/8,172.16.0.0/12,192.168.0.0/16,127.0.0.0/16," + a.network(outsiders)
	a.shutOut(
		func(a *actor) { a.change("ban", "address-list", "set", "feed", "--deny", networks, "--reason", "feed") },
		func(a *actor) { a.change("ban", "address-list", "delete", "feed") })
}

func banAll(a *actor) {
	const all = "0.0.0.0/0"
	a.shutOut(
		func(a *actor) {
			a.Command(a.Nodes[0], "ban", "create", all, "--except", a.network(customers), "--for", "1h",
				"--reason", "incident")
		},
		func(a *actor) { a.Command(a.Nodes[0], "ban", "delete", all) })
}

// addCountryFilter allows one country. The load balancer's private address has none.
func addCountryFilter(a *actor) {
	country := func(code mmdbtype.String) mmdbtype.Map {
		return mmdbtype.Map{"country": mmdbtype.Map{"iso_code": code}}
	}
	database := filepath.Join(a.Dir, a.tenant("countries")+".mmdb")
	err := geofile.Write(database, map[string]mmdbtype.DataType{
		a.network(customers): country("DE"), a.network(strangers): country("DE"), a.network(outsiders): country("KP"),
	})
	if err != nil {
		a.t.Fatal(err)
	}
	filter := fmt.Sprintf("\nwaf:\n  geo: {database: %q, allow: [DE]}\n", database)
	a.shutOut(func(a *actor) { a.editFile("sluice.yaml", "\nwaf:\n", filter) }, restoreFiles)
}

func saveBadFile(a *actor) {
	a.atEnd(restoreFiles)
	a.editFile("api.yaml", "\nroutes:\n", "\nroutes:\n  - {path: /items/new, service: itmes}\n")
	for _, n := range a.Nodes {
		a.awaitProblem(n, "configuration")
	}
}

// editFile saves a shipped file with one replacement on all nodes. They notice that by themselves.
func (a *actor) editFile(name, old, replacement string) {
	shipped := a.Read(a.Dir, name)
	if !strings.Contains(shipped, old) {
		a.t.Fatalf("%s has no %q", name, old)
	}
	for _, n := range a.Nodes {
		a.Write(filepath.Join(n.Dir, name), strings.Replace(shipped, old, replacement, 1))
	}
}

func restoreFiles(a *actor) {
	a.editFile("sluice.yaml", "", "")
	a.editFile("api.yaml", "", "")
}

// lowerMode lets the firewall only report attacks, because it blocks a customer's harmless requests.
func lowerMode(a *actor) {
	from, probe := a.address(customers), postFalsePositive(a.premium("probe"))
	a.awaitStatus(a.Nodes, from, http.StatusForbidden, probe)
	a.atEnd(func(a *actor) {
		a.change("waf", "rule", "delete", "incident")
		a.awaitStatus(a.Nodes, from, http.StatusForbidden, probe)
	})
	a.change("waf", "rule", "set", "incident", "--mode", "detect", "--reason", "false positives")
	for _, n := range a.Nodes { // more blocked requests could lead to a ban of the probe
		a.awaitText(n, "/api/v1/security-rules", "incident")
	}
	a.awaitStatus(a.Nodes, from, http.StatusCreated, probe)
}

// saveFalsePositives is the customer for whom the mode was lowered, and who is now a bystander. It sends more than the
// fifty findings for which the detector suspects a customer.
func saveFalsePositives(a *actor) {
	b := a.newBystander("relieved", true)
	client, who := a.Public(a.address(customers), nil), a.premium("relieved")
	for number := range 120 {
		b.save(client, who, falsePositive(number))
	}
	a.outlastDetector()
	b.save(client, who, falsePositive(0))
	a.atRecovery(func(a *actor) {
		b.save(client, who, "hello")
		client.HTTP.CloseIdleConnections()
		a.judgeUsage(b)
	})
}

// upgrade replaces the process of one node after the other. With a bad file, each must keep its old one.
func upgrade(a *actor) {
	for _, n := range a.Nodes {
		if a.has("bad-file") {
			out, err := a.Cmd(n, "reload", "--upgrade").CombinedOutput()
			if err == nil || !bytes.Contains(out, []byte("itmes")) {
				a.t.Errorf("an upgrade with a bad file ends with %v: %s", err, out)
			}
			continue
		}
		a.closing.Store(true)
		a.Command(n, "reload", "--upgrade")
		a.awaitRequests(calmRequests)
	}
	for _, n := range a.Nodes {
		a.endPredecessor(n)
	}
}

// endPredecessor ends the streams of a node's old process, and waits for its exit.
func (a *actor) endPredecessor(n *production.Node) {
	var told []byte
	testkit.Eventually(a.t, testkit.Timeout, func() error {
		body, err := a.ask(n, "/api/v1/status")
		if err != nil {
			return err
		}
		var status struct {
			Generation  int
			Predecessor *struct{}
		}
		if err := json.Unmarshal(body, &status); err != nil || status.Predecessor == nil {
			return err
		}
		if told == nil { // the command fails if the process has just ended
			told, _ = a.Cmd(n, "drain", "--generation", fmt.Sprint(status.Generation-1)).CombinedOutput()
		}
		return fmt.Errorf("the old process of %s still runs after: %s", n.Name, told)
	})
}

// restart stops the node that has a WebSocket, as systemd does, and starts it again.
func restart(a *actor) {
	n := a.nodeWithSocket()
	a.closing.Store(true)
	n.Process.Stop()
	if a.has("bad-file") { // systemd tries again until the file is corrected
		a.Launch(n)
		if code := n.Process.Wait(testkit.Timeout); code == 0 || !strings.Contains(n.Process.Output(), "itmes") {
			a.t.Errorf("a start with a bad file ends with %d: %s", code, n.Process.Output())
		}
		a.atRecovery(func(a *actor) { a.Launch(n) })
		return
	}
	a.Launch(n)
	a.await(func() error { return a.inBalancer(n) })
	a.awaitRequests(disturbedRequests)
}

var openSockets = regexp.MustCompile(`(?m)^sluice_streams\{kind="websocket".*\} [1-9]`)

func (a *actor) nodeWithSocket() (found *production.Node) {
	a.await(func() error {
		for _, n := range a.Nodes {
			if metrics, _ := a.ask(n, "/metrics"); openSockets.Match(metrics) {
				found = n
				return nil
			}
		}
		return errors.New("no node has a WebSocket")
	})
	return found
}

package cluster

import (
	"bytes"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sluice/internal/testkit"
	"sluice/test/internal/drill"
)

// keyring is what sluice cluster keyring prints for one member.
type keyring struct {
	Name, Primary, Error string
	Keys                 []string
}

// changeKeys runs sluice cluster keyring. It returns the keys of every member, or the error.
func changeKeys(t *testing.T, m *drill.Member, input string, args ...string) (list []keyring, refused string) {
	t.Helper()
	cmd := exec.Command(testkit.Sluice(t), append(append([]string{"cluster", "keyring"}, args...), "-o", "json", "-c", m.Config)...)
	cmd.Stdin = strings.NewReader(input)
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errs
	if err := cmd.Run(); err != nil {
		return nil, fmt.Sprintf("%v: %s%s", err, &out, &errs)
	}
	if err := json.Unmarshal(out.Bytes(), &list); err != nil || len(list) != 3 {
		t.Fatalf("%v in %s", err, &out)
	}
	return list, ""
}

// TestTheGossipKeyChangesWhileClientsSend does the three steps of docs/guides/cluster.md, and tries a mistake at some of
// them.
func TestTheGossipKeyChangesWhileClientsSend(t *testing.T) {
	t.Parallel()
	f := drill.Start(t, drill.Options{Nodes: 3, Partition: "strict"})
	first, third := f.Nodes[0], f.Nodes[2]
	l := f.Send(drill.Flow{Tier: "hot", Limit: drill.HotLimit, Rate: 1.5 * drill.HotLimit / 10})
	l.AwaitAdmissions(t, 20)

	step := func(input string, args ...string) []keyring {
		t.Helper()
		list, refused := changeKeys(t, first, input, args...)
		if refused != "" {
			t.Fatalf("%v: %s", args, refused)
		}
		return list
	}
	all := func(list []keyring, primary string, keys int) {
		t.Helper()
		for _, k := range list {
			if k.Error != "" || k.Primary != primary || len(k.Keys) != keys || !slices.Contains(k.Keys, primary) {
				t.Errorf("%+v, want to use %s of %d", k, primary, keys)
			}
		}
	}
	old := step("")[0].Primary
	secret := make([]byte, 32)
	rand.Read(secret)
	text := base64.StdEncoding.EncodeToString(secret)
	list := step(text+"\n", "install")
	all(list, old, 2)
	next := list[0].Keys[slices.IndexFunc(list[0].Keys, func(k string) bool { return k != old })]
	if _, refused := changeKeys(t, first, "", "delete", old); refused == "" {
		t.Error("the key that all members use was removed")
	}
	if _, refused := changeKeys(t, first, "", "use", "0123456789abcdef"); refused == "" {
		t.Error("a key that no member has is used")
	}
	all(step("", "use", next), next, 2)
	all(step("", "delete", old), next, 1)
	for _, m := range f.Nodes {
		if log := m.Output(); strings.Contains(log, text) || strings.Contains(log, f.Secret) {
			t.Errorf("%s: the log contains a key", m.Name)
		}
	}
	l.AwaitAdmissions(t, 20)

	// A node that restarts with the old key cannot join, and its packets are counted.
	third.Down.Store(true)
	third.Stop()
	third.Launch()
	testkit.Eventually(t, drill.Takeover, func() error {
		if n := dropped(t, first, "wrong_key"); n == 0 {
			return fmt.Errorf("no packet with a wrong key was counted")
		}
		return nil
	})
	if s := drill.MemberStates(t, first)[third.Name]; s == "alive" {
		t.Errorf("with the old key, %s is %s", third.Name, s)
	}
	third.Stop()
	config, err := os.ReadFile(third.Config)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(third.Config, bytes.ReplaceAll(config, []byte(f.Secret), []byte(text)), 0o600); err != nil {
		t.Fatal(err)
	}
	third.Launch()
	testkit.Eventually(t, drill.Recovery, func() error {
		if s := drill.MemberStates(t, first)[third.Name]; s != "alive" {
			return fmt.Errorf("with the new key, %s is %s", third.Name, s)
		}
		return nil
	})
	f.AwaitAuthority("home", drill.Recovery, f.Nodes...)
	third.Down.Store(false)
	l.AwaitAdmissions(t, 20)
	l.Verdict(t, l.End(), 0)
}

var droppedSample = regexp.MustCompile(`(?m)^sluice_gossip_dropped_total\{reason="(\w+)"\} (\S+)$`)

// dropped returns how many packets and frames a node has dropped for a reason. An empty reason means all.
func dropped(t *testing.T, m *drill.Member, reason string) (sum float64) {
	t.Helper()
	for _, s := range droppedSample.FindAllStringSubmatch(string(testkit.NewClient(t, m.AdminURL).Get("/metrics").Want(200).Body), -1) {
		if n, err := strconv.ParseFloat(s[2], 64); err == nil && (reason == "" || s[1] == reason) {
			sum += n
		}
	}
	return sum
}

// TestGarbageOnTheGossipPortIsCountedAndChangesNothing sends malformed data to the gossip port of a node that serves,
// over UDP and TCP.
func TestGarbageOnTheGossipPortIsCountedAndChangesNothing(t *testing.T) {
	t.Parallel()
	f := drill.Start(t, drill.Options{Nodes: 3, Partition: "strict"})
	l := f.Send(drill.Flow{Tier: "hot", Limit: drill.HotLimit, Rate: 1.5 * drill.HotLimit / 10})
	l.AwaitAdmissions(t, 20)
	target := f.Nodes[0]
	garbage := [][]byte{{0}, make([]byte, 1400), make([]byte, 60_000), []byte("GET / HTTP/1.1\r\n\r\n")}
	rand.Read(garbage[1])
	rand.Read(garbage[2])
	for _, label := range []string{"staging", "sluice"} { // of another cluster, and of this one
		head := append([]byte{244, byte(len(label))}, label...)
		garbage = append(garbage, append(head, garbage[1][:300]...))
	}
	send := func(network string, b []byte) {
		c, err := net.Dial(network, target.Gossip)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		c.Write(b) // the metrics show whether it arrived
	}
	before := dropped(t, target, "")
	for range 50 {
		for _, b := range garbage {
			send("udp", b)
		}
	}
	for _, b := range garbage {
		send("tcp", b)
	}
	testkit.Eventually(t, drill.Patience, func() error {
		if n := dropped(t, target, "") - before; n < 100 {
			return fmt.Errorf("%.0f were counted as dropped", n)
		}
		return nil
	})
	for reason, least := range map[string]float64{"wrong_label": 1, "wrong_key": 1} {
		if n := dropped(t, target, reason); n < least {
			t.Errorf("%.0f dropped with %s", n, reason)
		}
	}
	for name, state := range drill.MemberStates(t, target) {
		if state != "alive" {
			t.Errorf("%s is %s", name, state)
		}
	}
	l.AwaitAdmissions(t, 40)
	l.Verdict(t, l.End(), 0)
}

package upgrade

import (
	"slices"
	"strings"
	"testing"

	"sluice/internal/testkit"
)

func TestOnlyReleasesBeforeTheOldestAreTooOld(t *testing.T) {
	const own = "v0.12.0-dev.20270109163000.g0123456"
	oldest := slices.Index(testkit.Releases, "5f35315")
	tooOld := slices.Concat(testkit.Releases[:oldest], []string{
		"v0.10.0", "0.10.1", "v0.10.0-dev", "v0.10.0-dev.20270104120000.gf2c7db6-dirty", "v0.9.0-rc.1", "v0.1.0-5-g0123456",
		"056493c-dirty", "0516d32a",
	})
	for _, version := range tooOld {
		if !TooOld(version, own) {
			t.Errorf("%q passes", version)
		}
	}
	passing := slices.Concat(testkit.Releases[oldest:], []string{
		"v0.11.0", "v0.11.0-dev.20270108090000.g5f35315", "v0.11.0-dev", own, "v0.100.0", "v1.0.0", "v10.1.0", "v1.10.0",
		"v0.0.0-20270108090000-5f35315f0000", "0123456", "acme-7", "",
	})
	for _, version := range passing {
		if TooOld(version, own) {
			t.Errorf("%q is too old", version)
		}
	}
	if TooOld("0.3.0", "0.4.0") {
		t.Error("two builds with their builder's own numbers reject each other")
	}
}

func TestAPredecessorThatIsTooOldGetsTheAdvice(t *testing.T) {
	w, other := newWires(t)
	c := &Chain{wire: other, version: "v0.12.0"}
	if err := w.sendJSON(msgHello, hello{Protocol: handoverProtocol, Version: "v0.10.0"}); err != nil {
		t.Fatal(err)
	}
	if err := c.Fail(c.readHello()); err == nil {
		t.Fatal("the handover goes on")
	}
	kind, content, err := w.receive()
	if err != nil || kind != msgFailed || !strings.Contains(string(content), "bring all nodes to 0.11.0 first") {
		t.Errorf("the predecessor received %q %s %v", kind, content, err)
	}
}

func TestASuccessorThatIsTooOldIsRefusedBeforeThePause(t *testing.T) {
	h := newFakeSuccessor(t)
	h.begin()
	if err := h.other.sendJSON(msgReady, introduction{PID: 1 << 30, Version: "v0.10.0"}); err != nil {
		t.Fatal(err)
	}
	<-h.done
	if h.reason == nil || !strings.Contains(h.reason.Error(), "v0.10.0 is too old") || h.endPause() {
		t.Errorf("the reason is %v, and decisions were paused: %t", h.reason, h.endPause())
	}
}

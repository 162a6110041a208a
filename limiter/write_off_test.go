package limiter

import (
	"testing"
	"time"

	"sluice/internal/testkit/long"
	"sluice/limiter/lease"
)

// waiveAll has the nodes waive single tokens in turn, and returns how many they do.
func waiveAll(nodes []*node, r *Rule) (waived int64) {
	for i := range 500 {
		n := nodes[i%len(nodes)]
		waived += n.Waive(n.clock(), r, n.KeyString(r, "acme"), 1)
	}
	return waived
}

func TestWhatAClusterWritesOffIsWaivedOnce(t *testing.T) {
	long.Test(t)
	inCluster(t, 3, func(t *testing.T, _ *memoryCluster, nodes []*node) {
		r := compile(t, "tenant", perHour(10_000))
		served := spendOn(nodes, r, 30)
		if waived := waiveAll(nodes, r); waived != 0 {
			t.Errorf("%d are waived without a crash", waived)
		}
		nodes[2].stop()
		time.Sleep(30 * time.Second)
		served += spendOn(nodes[:2], r, 10_000)
		lacks, waived := int64(10_000-served), waiveAll(nodes[:2], r)
		// The dead node had not reported its last uses.
		if lacks == 0 || waived < lacks || waived > lacks+10 {
			t.Errorf("the tenant lacks %d of its quota, and %d are waived", lacks, waived)
		}
	})
}

func TestWhatASingleNodeWritesOffIsWaivedOnce(t *testing.T) {
	var now sharedTime
	r := compile(t, "tenant", perHour(10_000))
	p := startProcess(t, t.TempDir(), now.clock(), now.machine)
	served := 0
	spend := func(requests int) {
		for range requests {
			if p.decide(p.clock(), Charge{Rule: r, Key: p.KeyString(r, "acme"), Cost: 1}).Admitted {
				served++
			}
		}
	}
	spend(10)
	p = startProcess(t, p.crash(), now.clock(), now.machine)
	p.stop() // what is written off outlasts a restart
	p = startProcess(t, p.dir, now.clock(), now.machine)
	spend(10_000)
	lacks, waived := int64(10_000-served), waiveAll([]*node{{Limiter: p.Limiter}}, r)
	if lacks == 0 || waived < lacks || waived > lacks+10 {
		t.Errorf("the tenant lacks %d of its quota, and %d are waived", lacks, waived)
	}
}

// A new authority needs 25 s to write the tokens off again, and the tenant's rejection stands meanwhile.
func TestAReplyToAReportDoesNotEndWaiving(t *testing.T) {
	long.Test(t)
	inCluster(t, 3, func(t *testing.T, _ *memoryCluster, nodes []*node) {
		r := compile(t, "tenant", perHour(10_000))
		served := spendOn(nodes, r, 30)
		nodes[2].stop()
		time.Sleep(time.Minute)
		served += spendOn(nodes[:2], r, 10_000)
		for _, n := range nodes[:2] {
			replyToReport := lease.Response{Outcome: lease.Served}
			n.keys.find(n.KeyString(r, "acme")).remote().Deliver(n.leases.now(), replyToReport)
		}
		if lacks, waived := int64(10_000-served), waiveAll(nodes[:2], r); lacks == 0 || waived < lacks {
			t.Errorf("the tenant lacks %d of its quota, and %d are waived", lacks, waived)
		}
	})
}

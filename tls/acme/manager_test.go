package acme

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"sluice/cluster/replicated"
	"sluice/conf"
	"sluice/internal/task"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const day = 24 * time.Hour

func TestACertificateIsRenewedWhenAThirdOfItsLifeIsLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began, o := time.Now(), newFakeCA(t, 9*day)
		n := startNodes(t, o, "a")[0]
		time.Sleep(time.Minute)
		first := n.serial()
		if got := o.since(began); first == 0 || len(got) != 1 {
			t.Fatalf("certificate %d after the orders %v, want one at once", first, got)
		}
		time.Sleep(5 * day)
		if got := o.since(began); n.serial() != first || len(got) > 0 {
			t.Errorf("orders %v although a third of the life is left", got)
		}
		time.Sleep(2 * day)
		if got := o.since(began); n.serial() == first || len(got) != 1 || got[0] != 6*day {
			t.Errorf("orders at %v, want one after 6 days; renewed: %v", got, n.serial() != first)
		}
		n.end(t)
	})
}

func TestAFailureLeavesTheCertificateInForceAndIsTriedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newFakeCA(t, 9*day)
		n := startNodes(t, o, "a")[0]
		time.Sleep(5 * day)
		first := n.serial()
		o.close(errors.New("<closed for the holidays>"))
		o.since(time.Now())
		time.Sleep(day)
		failing := time.Now()
		time.Sleep(4 * time.Hour)
		minutes := []int{0, 2, 6, 14, 30, 62, 122, 182}
		got := o.since(failing)
		for i, at := range got {
			if i < len(minutes) && at != time.Duration(minutes[i])*time.Minute {
				t.Errorf("try %d after %s, want %d minutes", i+1, at, minutes[i])
			}
		}
		f, _ := n.Signals()
		if n.serial() != first || len(got) < len(minutes) || len(f) != 1 || f[0].Domain != "api.example.com" || f[0].Tries != len(got) || n.Trouble() == nil {
			t.Errorf("another certificate: %v, %d tries, %+v, %v", n.serial() != first, len(got), f, n.Trouble())
		}
		o.close(nil)
		time.Sleep(maxBackoff + time.Minute)
		if f, _ := n.Signals(); n.serial() == first || len(f) > 0 || n.Trouble() != nil {
			t.Errorf("renewed when the CA is back: %v; %+v", n.serial() != first, f)
		}
		n.end(t)
	})
}

// TestClocksThatDisagree: a certificate that is due at once must not cause one order after the other.
func TestClocksThatDisagree(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began, o := time.Now(), newFakeCA(t, -day)
		n := startNodes(t, o, "a")[0]
		time.Sleep(time.Hour)
		if got := o.since(began); len(got) > 5 || n.Trouble() == nil {
			t.Errorf("%d orders in an hour, %v", len(got), n.Trouble())
		}
		n.end(t)
	})
}

// TestAFullStore: a node that cannot record a failure waits all the same.
func TestAFullStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		entries, err := replicated.Open(replicated.Options{MaxKinds: 1})
		if err != nil {
			t.Fatal(err)
		}
		if err := entries.Set("other", "x", nil, time.Time{}); err != nil {
			t.Fatal(err)
		}
		m := newFakeCA(t, day).manager(Options{Entries: entries})
		run := task.Start(m.Run)
		time.Sleep(time.Hour)
		if n := m.failed.Load(); n != 5 {
			t.Errorf("%d tries in an hour, want 5", n)
		}
		if err := run.Stop(context.Background()); err != nil {
			t.Error(err)
		}
	})
}

func TestOneNodeOrdersForAll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began, o := time.Now(), newFakeCA(t, 90*day)
		o.close(errors.New("closed"))
		nodes := startNodes(t, o, "a", "b", "c")
		time.Sleep(90 * time.Second)
		if got := o.since(began); len(got) != 1 {
			t.Errorf("orders %v while the CA fails, want one", got)
		}
		o.close(nil)
		time.Sleep(2 * time.Minute)
		for _, n := range nodes {
			if n.serial() == 0 || n.serial() != nodes[0].serial() {
				t.Errorf("node %s has the certificate %d, and the first node %d", n.o.Node, n.serial(), nodes[0].serial())
			}
		}
		if got := o.since(began); len(got) != 1 {
			t.Errorf("orders %v, want one", got)
		}
		for _, n := range nodes {
			n.end(t)
		}
	})
}

// TestAnotherNodeTakesOver: the node that orders a certificate is killed, so it never unlocks the domain.
func TestAnotherNodeTakesOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newFakeCA(t, 90*day)
		nodes := startNodes(t, o, "a", "b")
		time.Sleep(joinWait + 3*time.Second)
		killed, other := nodes[0], nodes[1]
		if killed.holds() == other.holds() {
			t.Fatal("not exactly one of the nodes orders the certificate")
		}
		if other.holds() {
			killed, other = other, killed
		}
		killed.o.Entries.OnChange(nil)
		killed.o.Entries.Freeze()
		died := time.Now()
		time.Sleep(lockTTL + 10*time.Second)
		o.change(func() {
			if last := o.orders[len(o.orders)-1].Sub(died); last.Truncate(time.Second) > 16*time.Second {
				t.Errorf("the other node has ordered after %v, want at most 16 s", last)
			}
		})
		if other.serial() == 0 {
			t.Error("no certificate after the other node was killed")
		}
		killed.end(t)
		other.end(t)
	})
}

// TestASuccessorTakesItsLocks: a process that replaces another one of the same node waits for no lock of that one.
func TestASuccessorTakesItsLocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		entries, err := replicated.Open(replicated.Options{})
		if err != nil {
			t.Fatal(err)
		}
		o := Options{Entries: entries, Node: "a", Clustered: true}
		before, after := New(o), New(o)
		lost, unlock, err := before.locker.lock(t.Context(), "x")
		if err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		held, release, err := after.locker.lock(t.Context(), "x")
		if err != nil || time.Since(began) > time.Second {
			t.Fatalf("%v after %s", err, time.Since(began))
		}
		defer release()
		<-lost.Done()
		unlock()
		if time.Sleep(2 * lockTTL); held.Err() != nil {
			t.Error("the process before has ended the lock of its successor")
		}
	})
}

func TestACertificateStaysUntilAnotherCAHasIssuedOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newFakeCA(t, 9*day)
		n := startNodes(t, o, "a")[0]
		time.Sleep(time.Minute)
		first, next := n.serial(), settings
		next.URL = "https://127.0.0.1:1/other"
		o.close(errors.New("closed"))
		n.Use([]conf.Listener{{TLS: &conf.TLS{ACME: &next}}})
		serial := func() int64 { return n.Certificates(next)[0].Leaf.SerialNumber.Int64() }
		time.Sleep(time.Minute)
		if got := serial(); got != first {
			t.Errorf("certificate %d while the new CA has issued none, want %d", got, first)
		}
		o.close(nil)
		time.Sleep(time.Hour)
		if got := serial(); got == first {
			t.Error("the new CA's certificate is not used")
		}
		n.end(t)
	})
}

func TestRemovedDomainsAreForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := startNodes(t, newFakeCA(t, 9*day), "a")[0]
		time.Sleep(time.Minute)
		n.Use(nil)
		time.Sleep(9*day + keepExpired + 2*day)
		if got := n.storage.files(); len(got) > 0 {
			t.Errorf("files %v are left", got)
		}
		n.o.Entries.Sweep()
		if got := n.o.Entries.List(partKind); len(got) > 0 {
			t.Errorf("%d parts are left", len(got))
		}
		n.end(t)
	})
}

// TestPathsAreThoseOfEarlierVersions: nodes of two versions share certificates and the account.
func TestPathsAreThoseOfEarlierVersions(t *testing.T) {
	s := newSetup(&conf.ACME{URL: "https://acme-v02.api.letsencrypt.org/directory", Email: "ops@example.com"}, false)
	const caID, account = "5e76d31517ecd6640e53c916ed3788eb", "af3c82544f648b38dc7d403473bb4b95"
	if got, want := servedPath(s.caID, "API.example.com"), "certificates/"+caID+"/api.example.com/served.pem"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
	if want := caID + "/" + account; s.account != want {
		t.Errorf("%s, want %s", s.account, want)
	}
}

// TestRefusedChallenges: each try fails twice, and Let's Encrypt allows five failures in an hour.
func TestRefusedChallenges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newFakeCA(t, 9*day)
		o.refuse(true)
		n, strict := startNodes(t, o, "a")[0], settings
		defer n.end(t)
		strict.Limits.Failures = &conf.ACMELimit{Count: 5, Per: conf.Duration(time.Hour)}
		n.Use([]conf.Listener{{}, {TLS: &conf.TLS{ACME: &strict}}})
		for _, step := range []struct {
			sleep  time.Duration
			orders int
		}{{time.Minute, 2}, {2 * time.Minute, 4}, {20 * time.Minute, 4}, {2 * time.Minute, 6}} {
			if time.Sleep(step.sleep); len(o.requests()) != step.orders {
				t.Fatalf("%d orders, want %d", len(o.requests()), step.orders)
			}
		}
		if err := n.Trouble(); err == nil || !strings.Contains(err.Error(), ": http-01 is refused; then: tls-alpn-01") {
			t.Errorf("%v, want the first reason first", err)
		}
		time.Sleep(10 * day)
		if got := len(o.requests()); got > 2*(manyTries+1+2*9) {
			t.Errorf("%d failures in ten days, want two tries a day after the first %d", got, manyTries)
		}
		o.refuse(false)
		if err := n.Recheck(t.Context(), "api.example.com"); err != nil {
			t.Fatal(err)
		}
		if time.Sleep(10 * time.Second); n.serial() == 0 {
			t.Error("no certificate right after the correction")
		}
	})
}

// TestRenewalInformation: the CA is asked twice a day, and a replacement passes a limit that is used up.
func TestRenewalInformation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newFakeCA(t, 90*day)
		n, limited := startNodes(t, o, "a")[0], settings
		defer n.end(t)
		limited.Limits.Orders = &conf.ACMELimit{Count: 1, Per: conf.Duration(30 * day)}
		n.Use([]conf.Listener{{TLS: &conf.TLS{ACME: &limited}}})
		o.suggest(time.Now().Add(59*day), time.Now().Add(61*day))
		time.Sleep(2*day + 10*time.Minute)
		first := n.serial()
		if requests := o.windowRequests.Load(); requests != 4 || len(o.requests()) != 1 {
			t.Errorf("%d requests for renewal information and %d orders in two days, want 4 and 1", requests, len(o.requests()))
		}
		o.suggest(time.Now().Add(-time.Hour), time.Now())
		time.Sleep(12*time.Hour + 10*time.Minute)
		if got := o.requests(); n.serial() == first || len(got) != 2 || got[1].replaces == "" {
			t.Errorf("the orders are %+v, want one more that replaces the certificate", got)
		}
	})
}

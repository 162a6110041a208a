package crowd

import (
	"context"
	"fmt"
	"io"
	"math"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
	"sluice/internal/wait"
)

var (
	clients  = long.Size(400, 8000)                       // of the largest crowd
	streams  = long.Size(300, 10_000)                     // metered streams after long prompts
	limitMiB = long.Size[int64](128, 512)                 // the memory of the gateway's container
	recovery = long.Size(testkit.Timeout, 10*time.Second) // from so long after a crowd, nothing may be rejected
)

// unprotectedRelease is 0.4.0, which rejects nothing for lack of memory.
const unprotectedRelease = "30eff10"

func TestANodeHoldsACrowd(t *testing.T) {
	for seed := range long.Seeds(t, long.Plan{Count: 3, Share: 0.7}) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			m := generate(seed, clients)
			t.Log(m)
			if rejected := judge(t, m); rejected > 0 && long.On() && m.files == 0 {
				judgeByRelease(t, m, rejected)
			}
		})
	}
}

// judge plays a mix with the binary of this tree, and returns how many clients were rejected.
func judge(t *testing.T, m mix) (rejected int) {
	n := startNode(t, testkit.Sluice(t), m)
	defer n.Kill()
	before := n.ownBytes()
	stopQuiet := beQuiet(n, m)
	c := m.play(n, func() bool { return true })
	statuses := c.settle()
	if m.event == "upgrade" {
		t.Log(n.WaitOutput(`replaced: requests|two processes do not fit|upgrade failed.*`, testkit.Timeout)[0])
	}
	quiet := stopQuiet()
	for status := range statuses {
		// A client that is rejected while it sends may get an error. One whose upload is ended on its way gets 408,
		// and one whose response cannot be held 502.
		if !slices.Contains([]int{0, 101, 200, 408, 502, 503}, status) && m.files == 0 {
			t.Errorf("clients got %d: %v", status, statuses)
		}
	}
	if statuses[http.StatusOK] == 0 {
		t.Errorf("the gateway has served nobody: %v", statuses)
	}

	c.leave()
	n.lowBytes.Store(math.MaxInt64)
	left := time.Now()
	testkit.Eventually(t, recovery, func() error { return servesEverything(n) })
	recovered := time.Since(left).Round(100 * time.Millisecond)
	after := n.awaitReturn(before)
	n.checkPeak()
	t.Logf("statuses %v, %d quiet requests, all served again after %v; MiB: %d before, %d at most, %d after",
		statuses, quiet, recovered, before/mebibyte, n.peakBytes.Load()/mebibyte, after/mebibyte)
	return rejectedOf(statuses)
}

func rejectedOf(statuses map[int]int) int {
	return statuses[http.StatusRequestTimeout] + statuses[http.StatusBadGateway] + statuses[http.StatusServiceUnavailable]
}

// judgeByRelease fails if the release serves a mix within 80 % of the memory limit.
func judgeByRelease(t *testing.T, m mix, rejected int) {
	n := startNode(t, testkit.Released(t, unprotectedRelease), m)
	defer n.Kill()
	fits := func() bool { return n.peakBytes.Load() <= limitBytes()*8/10 }
	c := m.play(n, fits)
	defer c.leave()
	if statuses := c.settle(); fits() && rejectedOf(statuses) == 0 {
		t.Errorf("%d clients were rejected, but 0.4.0 serves all in %d MiB: %v", rejected, n.peakBytes.Load()/mebibyte, statuses)
	}
}

// memoryRejection matches the responses to requests that lack memory. The firewall has an error of its own for that.
var memoryRejection = regexp.MustCompile(`too little memory|/errors/not-inspected`)

// beQuiet sends the small requests of a quiet tenant to every route, until stop is called. That returns their number.
func beQuiet(n *node, m mix) (stop func() int) {
	t, quiet := n.t, n.tenant("quiet")
	ctx, cancel := context.WithCancel(t.Context())
	transport, count := newTransport(false), make(chan int, 1)
	send := func(url string) error {
		resp, err := transport.RoundTrip(newRequest(t.Context(), "POST", url, quiet, strings.NewReader(small)))
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		if text, err := io.ReadAll(resp.Body); resp.StatusCode != http.StatusOK || err != nil {
			return fmt.Errorf("%d %s, %v", resp.StatusCode, text, err)
		}
		return nil
	}
	// Each client may need two descriptors, and the listener leaves a quarter of them to others.
	lacksFiles := m.files > 0 && 2*m.clients > m.files*3/4
	go func() {
		defer transport.CloseIdleConnections()
		sent, excused := 0, 0
		for range wait.Poll(ctx, 10*samplePeriod) {
			for feature := range features {
				url := fmt.Sprintf("%s/h%d/%s/small", n.URL, 1+sent%2, feature)
				began := time.Now()
				err := send(url)
				lacksMemory := err != nil && memoryRejection.MatchString(err.Error())
				switch {
				case err == nil, lacksFiles && !lacksMemory:
				case lacksMemory && m.canFillReserve() && n.wasFull(began):
					excused++
				default:
					t.Errorf("the quiet tenant at %s, with %d MiB in use: %v", url, n.ownBytes()/mebibyte, err)
				}
				sent++
			}
		}
		if excused > 0 {
			t.Logf("%d quiet requests were rejected while %d tenants filled the reserve", excused, m.tenants)
		}
		count <- sent
	}()
	return func() int {
		cancel()
		return <-count
	}
}

// servesEverything reports an error unless a tenant can open some tunnels and streams, and send large bodies.
func servesEverything(n *node) error {
	const each = 3
	c, from := newCrowd(n.t, 1), n.tenant("later")
	defer c.leave()
	for _, behaviour := range []string{"quick upload", "tunnel", "stream after a prompt"} {
		for range each {
			c.join(behaviours[behaviour](c.ctx, n.URL+"/h1/block", from), c.http1, testkit.Timeout)
		}
	}
	if statuses := c.settle(); statuses[http.StatusOK]+statuses[http.StatusSwitchingProtocols] != 3*each {
		return fmt.Errorf("after the crowd, a tenant gets %v", statuses)
	}
	return nil
}

func TestMeteredStreamsAfterLongPromptsFit(t *testing.T) {
	n := startNode(t, testkit.Sluice(t), mix{})
	before := n.ownBytes()
	c := newCrowd(t, 8)
	for i := range streams {
		over := []*http.Transport{c.http1, c.http2}[i%2]
		c.join(behaviours["stream after a prompt"](c.ctx, n.URL+"/h1/meter", caller{address: "192.0.2.1"}), over, testkit.Timeout)
	}
	if statuses := c.settle(); statuses[http.StatusOK] != streams {
		t.Errorf("%d clients got %v", streams, statuses)
	}
	t.Logf("%d streams; MiB: %d before, %d at most, %.0f live", streams, before/mebibyte,
		n.peakBytes.Load()/mebibyte, n.metric("sluice_memory_live_bytes")/mebibyte)
	n.checkPeak()
}

func (n *node) checkPeak() {
	if peak := n.peakBytes.Load(); peak == 0 || peak >= limitMiB*mebibyte {
		n.t.Errorf("the gateway took %d MiB of %d", peak/mebibyte, limitMiB)
	}
}

// smallCrowdBytes is the memory of a crowd, and of its garbage, that a node need not hurry to return.
const smallCrowdBytes = 48 * mebibyte

// awaitReturn waits until the gateway holds nothing for requests, and has returned two thirds of what a crowd took.
// The lowest memory since the crowd has left counts, because each request for the metrics leaves new garbage.
func (n *node) awaitReturn(before int64) (after int64) {
	testkit.Eventually(n.t, testkit.Timeout, func() error {
		held, shedding := n.metric("sluice_request_memory_bytes"), n.metric("sluice_memory_shedding")
		if held != 0 || shedding != 0 {
			return fmt.Errorf("%.0f bytes are held, and shedding is %.0f", held, shedding)
		}
		return nil
	})
	testkit.Eventually(n.t, testkit.Timeout, func() error {
		after = n.lowBytes.Load()
		if peak := n.peakBytes.Load(); after-before > max((peak-before)/3, smallCrowdBytes) {
			return fmt.Errorf("MiB: %d before, %d at most, %d after", before/mebibyte, peak/mebibyte, after/mebibyte)
		}
		return nil
	})
	return after
}

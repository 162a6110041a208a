package drills

import (
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"sluice/loadtest/limits/rig"
	"sluice/test/internal/drill"
)

// The small quotas.
const (
	perMinute = 60
	perHour   = 200
)

// quotaLoad is the clients of TestDrillsWithSmallQuotas. Like a load balancer, they use any node that is up.
type quotaLoad struct {
	t       *testing.T
	cluster *rig.Cluster
	nodes   int
	client  *http.Client
	tenants []*quotaTenant
	all     sync.WaitGroup
}

type quotaTenant struct {
	name, token string
	limit       int64
	window      time.Duration
	good        bool // it stays below its quota

	mu       sync.Mutex // guards the fields below
	answers  []quotaAnswer
	admitted int64
	open     int64 // requests in flight, or whose answer was lost
}

type quotaAnswer struct {
	from, to time.Time
	node     int
	status   int
}

// startQuotaLoad sends requests at even intervals. A tenant uses its part of an hour's quota while the load lasts.
func startQuotaLoad(t *testing.T, c *rig.Cluster, nodes int, lasts time.Duration) *quotaLoad {
	l := &quotaLoad{t: t, cluster: c, nodes: nodes, client: &http.Client{Transport: &http.Transport{}, Timeout: drill.Patience}}
	t.Cleanup(l.client.CloseIdleConnections)
	t.Cleanup(l.all.Wait)
	end := time.Now().Add(lasts)
	for limit, window := range map[int64]time.Duration{perMinute: time.Minute, perHour: time.Hour} {
		for _, part := range []float64{.6, .7, .8, .85, .9, .95, 2} {
			one := &quotaTenant{name: fmt.Sprintf("t-%d-%.0f", limit, 100*part), limit: limit, window: window, good: part < 1}
			var err error
			if one.token, err = c.Token(one.name, limit); err != nil {
				t.Fatal(err)
			}
			l.tenants = append(l.tenants, one)
			every := time.Duration(float64(min(window, lasts)) / (part * float64(limit)))
			l.all.Go(func() {
				for at := time.Now().Add(rand.N(every)); at.Before(end); at = at.Add(every) {
					time.Sleep(time.Until(at))
					if up := l.up(); len(up) > 0 {
						l.all.Go(func() { l.send(one, up[rand.IntN(len(up))]) })
					}
				}
			})
		}
	}
	return l
}

// up returns the nodes that are up.
func (l *quotaLoad) up() (nodes []int) {
	for i := range l.nodes {
		if _, _, up := l.cluster.Node(i); up {
			nodes = append(nodes, i)
		}
	}
	return nodes
}

func (l *quotaLoad) get(url, token string) (*http.Response, []byte, error) {
	req, err := http.NewRequest(http.MethodGet, url, nil)
	if err != nil {
		return nil, nil, err
	}
	req.Header.Set("Authorization", "Bearer "+token)
	resp, err := l.client.Do(req)
	if err != nil {
		return nil, nil, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	return resp, body, err
}

// send sends one request, and returns the header of its answer; nil when the node has failed.
func (l *quotaLoad) send(one *quotaTenant, node int) http.Header {
	listen, _, _ := l.cluster.Node(node)
	one.mu.Lock()
	one.open++
	one.mu.Unlock()
	from := time.Now()
	resp, _, err := l.get("http://"+listen+"/", one.token)
	if err != nil {
		if _, _, up := l.cluster.Node(node); up {
			l.t.Logf("no answer from node %d: %v", node, err)
		}
		return nil
	}
	one.mu.Lock()
	defer one.mu.Unlock()
	one.open--
	if one.answers = append(one.answers, quotaAnswer{from, time.Now(), node, resp.StatusCode}); resp.StatusCode == http.StatusOK {
		one.admitted++
	}
	return resp.Header
}

// counted returns the least and the most that the tenant can have used.
func (q *quotaTenant) counted() (least, most int64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.admitted, q.admitted + q.open
}

// refusedSince counts the requests of tenants below their quota.
func (l *quotaLoad) refusedSince(t *testing.T, since time.Time) (sent, refused int) {
	for _, one := range l.tenants {
		for _, a := range one.answers {
			if !one.good || a.from.Before(since) {
				continue
			}
			if sent++; a.status == http.StatusOK {
				continue
			}
			if refused++; refused <= 10 {
				t.Logf("%s at node %d after %v: %d", one.name, a.node, a.from.Sub(since).Round(time.Millisecond), a.status)
			}
		}
	}
	return sent, refused
}

// peak is the most requests that were certainly admitted within one window, as a share of the quota.
func (l *quotaLoad) peak() (most float64) {
	for _, one := range l.tenants {
		admitted := slices.DeleteFunc(slices.Clone(one.answers), func(a quotaAnswer) bool { return a.status != http.StatusOK })
		for _, first := range admitted {
			n := 0
			for _, a := range admitted {
				if !a.from.Before(first.from) && a.to.Sub(first.from) < one.window {
					n++
				}
			}
			most = max(most, float64(n)/float64(one.limit))
		}
	}
	return most
}

// hourly returns the tenants below their quota of an hour. None of their requests has left the window.
func (l *quotaLoad) hourly() []*quotaTenant {
	return slices.DeleteFunc(slices.Clone(l.tenants), func(one *quotaTenant) bool { return !one.good || one.limit != perHour })
}

// agrees checks a number against what the client had counted before it was read, and has counted now, to 1 % of the
// quota. That is a token for each of two killed nodes.
func (q *quotaTenant) agrees(t *testing.T, where string, used, least int64) {
	t.Helper()
	if _, most := q.counted(); used < least-q.limit/100 || used > most+q.limit/100 {
		t.Errorf("%s says that %s has used %d; the client has counted %d to %d", where, q.name, used, least, most)
	}
}

// compareNumbers reads the list and each tenant's usage at every node, while requests go on.
func (l *quotaLoad) compareNumbers(t *testing.T) {
	var readers sync.WaitGroup
	defer readers.Wait()
	read := func(node int, path string) (answer struct {
		Items []struct {
			Tenant string
			Used   int64
		}
	}) {
		_, admin, _ := l.cluster.Node(node)
		_, body, err := l.get("http://"+admin+path, rig.OperatorToken)
		if err != nil || json.Unmarshal(body, &answer) != nil || len(answer.Items) == 0 {
			t.Errorf("%s at node %d: %v %s", path, node, err, body)
		}
		return answer
	}
	for _, node := range l.up() {
		readers.Go(func() {
			least := map[string]int64{}
			for _, one := range l.hourly() {
				least[one.name], _ = one.counted()
			}
			listed := map[string]int64{}
			for _, item := range read(node, "/api/v1/usage").Items {
				listed[item.Tenant] = item.Used
			}
			for _, one := range l.hourly() {
				one.agrees(t, fmt.Sprintf("the list at node %d", node), listed[one.name], least[one.name])
			}
			for _, one := range l.hourly() {
				least, _ := one.counted()
				for _, item := range read(node, fmt.Sprintf("/api/v1/tenants/%s/usage?tier=%d", one.name, one.limit)).Items {
					one.agrees(t, fmt.Sprintf("the usage at node %d", node), item.Used, least)
				}
			}
		})
	}
}

// compareHeaders sends one more request of each tenant to every node.
func (l *quotaLoad) compareHeaders(t *testing.T) {
	for _, node := range l.up() {
		for _, one := range l.hourly() {
			left, err := strconv.ParseInt(l.send(one, node).Get("X-RateLimit-Remaining"), 10, 64)
			if err != nil {
				t.Fatal(err)
			}
			least, _ := one.counted()
			one.agrees(t, fmt.Sprintf("the header of node %d", node), one.limit-left, least)
		}
	}
}

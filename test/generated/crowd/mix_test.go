package crowd

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"net/http"
	"slices"
	"syscall"
	"time"

	"sluice/internal/testkit"
)

// A client arrives when an earlier one has its response, or has waited for so long.
const (
	arrivingAtOnce = 256
	patience       = time.Second
)

// mix describes a crowd, and the node that it meets.
type mix struct {
	seed uint64

	clients, tenants, addresses int
	restingPercent              int    // of the memory limit, which the configuration fills
	files                       int    // the limit of file descriptors; 0: there are enough
	event                       string // "", "reload" or "upgrade", when half of the crowd has arrived
}

func (m mix) String() string {
	return fmt.Sprintf("seed %d: %d clients of %d tenants and %d addresses, resting at %d %%, files %d, event %q",
		m.seed, m.clients, m.tenants, m.addresses, m.restingPercent, m.files, m.event)
}

func generate(seed uint64, mostClients int) mix {
	random := rand.New(rand.NewPCG(1, seed))
	upTo := func(most float64) int { return int(math.Round(math.Pow(most, random.Float64()))) } // each magnitude alike
	m := mix{
		seed: seed, clients: mostClients, restingPercent: 10 + random.IntN(76),
		tenants: min(1000, upTo(3000)), addresses: min(1000, upTo(3000)),
		event: []string{"", "", "reload", "upgrade"}[random.IntN(4)],
	}
	if random.IntN(2) == 0 {
		m.clients /= upTo(100)
	}
	if random.IntN(2) == 0 { // most nodes have a small configuration
		m.restingPercent = 10 + random.IntN(25)
	}
	switch random.IntN(5) {
	case 0:
		m.tenants = 0
	case 1:
		m.addresses = 0
	case 2:
		m.files = 1024
	}
	return m
}

// reservedBytes is about the most that one tenant takes of the reserve: its small bodies, and one request that lasts.
const reservedBytes = 256 << 10

// canFillReserve reports whether the mix has enough tenants to fill the memory from 90 % to 110 % of the limit, which a
// node keeps for one short request of each tenant. In 512 MiB, that takes 328 tenants.
func (m mix) canFillReserve() bool {
	return int64(min(m.tenants, m.clients))*reservedBytes >= limitBytes()/5
}

// pick returns a function that chooses among the keys of m, with weights that differ from crowd to crowd.
func pick[V any](random *rand.Rand, m map[string]V) func() string {
	var weighted []string
	for _, key := range slices.Sorted(maps.Keys(m)) {
		weighted = append(weighted, slices.Repeat([]string{key}, 1<<random.IntN(7))...)
	}
	return func() string { return weighted[random.IntN(len(weighted))] }
}

// play lets the clients of the mix arrive at a node, as long as goOn returns true.
func (m mix) play(n *node, goOn func() bool) *crowd {
	random := rand.New(rand.NewPCG(m.seed, 1))
	behaviour, feature := pick(random, behaviours), pick(random, features)
	var callers []caller
	for i := range m.tenants {
		callers = append(callers, n.tenant(fmt.Sprint("t", i)))
	}
	for i := range m.addresses {
		callers = append(callers, caller{address: fmt.Sprintf("198.18.%d.%d", i/250, 1+i%250)})
	}
	c := newCrowd(n.t, arrivingAtOnce)
	for i := 0; i < m.clients && goOn(); i++ {
		if i == m.clients/2 {
			m.happen(n)
		}
		route := fmt.Sprintf("%s/h%d/%s", n.URL, 1+random.IntN(2), feature())
		r := behaviours[behaviour()](c.ctx, route, callers[random.IntN(len(callers))])
		if r.Header["Upgrade"] == nil && random.IntN(2) == 0 {
			c.join(r, c.http2, patience)
		} else {
			c.join(r, c.http1, patience)
		}
		if (m.clients-1-i)%arrivingAtOnce == 0 {
			m.awaitTurn(n)
		}
	}
	return c
}

// awaitTurn waits for any response on a new connection, which queues behind the clients so far. Without it, a slow
// machine would play another mix: patience would run out, and thousands would arrive before the node has read them.
func (m mix) awaitTurn(n *node) {
	url := n.URL
	if m.files > 0 { // the listener may accept no more connections
		url = n.AdminURL
	}
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: testkit.Timeout}
	resp, err := client.Get(url + "/turn")
	if err != nil {
		n.t.Errorf("the gateway does not respond: %v", err)
		return
	}
	resp.Body.Close()
}

// happen starts the event of the mix.
func (m mix) happen(n *node) {
	switch m.event {
	case "reload":
		n.WriteConfig(n.t, config, map[string]any{"Revision": 2})
	case "upgrade":
		n.Signal(syscall.SIGHUP)
	}
}

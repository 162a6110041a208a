package conformance

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"sluice/test/external/conformance/clustertest"
)

var (
	routes  = flag.Int("routes", 1000, "the number of HTTPRoutes in the drill")
	changes = flag.Int("changes", 50, "how many of them change each second")
)

// TestDrill sends requests for many routes to the three pods of the chart, by way of kube-proxy. Meanwhile the routes
// change, all pods are replaced, and the API server is killed. No request may fail.
func TestDrill(t *testing.T) {
	c := install(t, "standard")
	d := &drill{Cluster: c, t: t, url: openShop(c)}
	var creating errgroup.Group
	creating.SetLimit(8)
	for i := range *routes {
		creating.Go(func() error { return d.apply(t.Context(), strconv.Itoa(i), 0) })
	}
	require.NoError(t, creating.Wait())
	d.delay() // the last change, so every pod has all routes
	awaitStatus(c, "", d.url+"/0", http.StatusOK)
	d.clients = startLoad(t, 8, new(net.Dialer).DialContext, func() string {
		return d.url + "/" + strconv.Itoa(rand.N(*routes))
	})

	d.phase("one change at a time", func() { d.measure(10 * time.Second) })
	stop := d.startChanges()
	defer stop()
	d.phase("routes change", func() { d.measure(30 * time.Second) })
	d.phase("the gateway's pods are replaced", func() {
		c.Run("helm", "upgrade", "sluice", *chart, "--namespace=sluice", "--reset-then-reuse-values",
			"--set=image.tag=next")
		awaitRollout(c)
		d.delay()
	})
	d.phase("the service's pods are replaced", func() {
		c.Run("kubectl", "rollout", "restart", "deployment/items")
		c.Run("kubectl", "rollout", "status", "deployment/items", "--timeout="+clustertest.Patience.String())
		c.Await("the end of the old pods", func(ctx context.Context) error {
			pods, err := c.Client.CoreV1().Pods("default").List(ctx, metav1.ListOptions{})
			if err == nil && len(pods.Items) > 2 {
				err = fmt.Errorf("there are %d pods", len(pods.Items))
			}
			return err
		})
	})
	d.phase("the API server is killed, and starts after 15 s", func() {
		c.KillAPIServer()
		time.Sleep(15 * time.Second)
		c.StartAPIServer()
		t.Logf("the first change afterwards took %v", d.delay())
	})
	stop()

	// Whichever pod writes the status now, it catches up.
	c.Apply(route("last", 0))
	c.Run("kubectl", "wait", "--for=jsonpath={.status.parents[0].conditions[0].status}=True", "httproute/last",
		"--timeout="+clustertest.Patience.String())
}

type drill struct {
	*clustertest.Cluster
	t       *testing.T
	url     string
	clients *load
	changed atomic.Int64 // changes that the API server has accepted in this phase
	version int          // of the route "measured"
}

// phase reports what the clients saw during some work.
func (d *drill) phase(name string, work func()) {
	began := time.Now()
	work()
	took := time.Since(began)
	answers, failures := d.clients.take()
	d.t.Logf("%s: %v, %.0f changes a second, %d requests, %d failed", name, took.Round(time.Second),
		float64(d.changed.Swap(0))/took.Seconds(), answers+len(failures), len(failures))
	assert.Positive(d.t, answers, name)
	assert.Empty(d.t, failures[:min(len(failures), 5)], name)
}

// apply creates or changes a route.
func (d *drill) apply(ctx context.Context, name string, version int) error {
	return d.Client.Discovery().RESTClient().Patch(types.ApplyPatchType).
		AbsPath("/apis/gateway.networking.k8s.io/v1/namespaces/default/httproutes", name).
		Param("fieldManager", "drill").Body([]byte(route(name, version))).Do(ctx).Error()
}

// startChanges changes one route after the other. Changes fail while the API server is away.
func (d *drill) startChanges() (stop func()) {
	ctx, cancel := context.WithCancel(d.t.Context())
	var changing errgroup.Group
	changing.SetLimit(1 + *changes)
	changing.Go(func() error {
		began := time.Now()
		for n := 1; ctx.Err() == nil; n++ {
			time.Sleep(time.Until(began.Add(time.Duration(n) * time.Second / time.Duration(*changes))))
			changing.TryGo(func() error {
				if d.apply(ctx, strconv.Itoa(n%*routes), n) == nil {
					d.changed.Add(1)
				}
				return nil
			})
		}
		return nil
	})
	return func() { cancel(); _ = changing.Wait() } // none returns an error
}

// measure reports the times of changes that it makes for a while.
func (d *drill) measure(while time.Duration) {
	var times []time.Duration
	for began := time.Now(); time.Since(began) < while; {
		time.Sleep(rand.N(500 * time.Millisecond))
		times = append(times, d.delay())
	}
	slices.Sort(times)
	n := len(times)
	d.t.Logf("from a change to answers by all pods, %d times: median %v, longest %v", n, times[n/2], times[n-1])
}

// delay changes a route. It returns the time from the call to the API server until each pod has answered by it.
func (d *drill) delay() time.Duration {
	var pods []string
	var began time.Time
	d.version++
	d.Await("a change", func(ctx context.Context) error {
		slices, err := d.Client.DiscoveryV1().EndpointSlices("sluice").List(ctx, metav1.ListOptions{
			LabelSelector: "gateway.networking.k8s.io/gateway-name=shop"})
		if err != nil {
			return err
		}
		pods = nil
		for _, s := range slices.Items {
			for _, e := range s.Endpoints {
				pods = append(pods, fmt.Sprintf("http://%s:%d/measured", e.Addresses[0], *s.Ports[0].Port))
			}
		}
		if len(pods) != 3 {
			return fmt.Errorf("the Gateway has the endpoints %v", pods)
		}
		began = time.Now()
		return d.apply(ctx, "measured", d.version)
	})
	client := &http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{}}
	defer client.CloseIdleConnections()
	for _, url := range pods {
		for {
			header, err := post(client, url)
			if err == nil && header.Get("Version") == strconv.Itoa(d.version) {
				break
			}
			require.Less(d.t, time.Since(began), clustertest.Patience, "%s has not changed: %v", url, err)
			time.Sleep(10 * time.Millisecond)
		}
	}
	return time.Since(began).Round(time.Millisecond)
}

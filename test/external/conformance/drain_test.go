package conformance

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"sluice/test/external/conformance/clustertest"
)

// TestDrainWithLocalTraffic stops the only pod of a node, while a load balancer that is slow to notice goes on sending
// connections there. With a probe of plain /readyz, kube-proxy drops them: that shows that the test can see it.
func TestDrainWithLocalTraffic(t *testing.T) {
	const notices = 20 * time.Second // more than the three periods of the probe
	for name, test := range map[string]struct {
		values []string
		loses  bool
	}{
		"chart":       {nil, false},
		"plain-probe": {[]string{"readinessProbe.httpGet.path=/readyz"}, true},
	} {
		t.Run(name, func(t *testing.T) {
			c := install(t, "standard", append(test.values, "replicas=1", "service.type=LoadBalancer",
				"drain.delaySeconds=25", "config.routes[0].path=/", "config.routes[0].auth=none",
				"config.routes[0].respond.status=200", "config.limits.anonymous.requests=1000000")...)
			outside := &http.Client{Timeout: time.Second,
				Transport: &http.Transport{DialContext: clustertest.DialFromOutside, DisableKeepAlives: true}}
			var service *corev1.Service
			var url string
			c.Await("an answer by way of the load balancer", func(ctx context.Context) (err error) {
				service, err = c.Client.CoreV1().Services("sluice").Get(ctx, "sluice", metav1.GetOptions{})
				if err != nil || len(service.Status.LoadBalancer.Ingress) == 0 {
					return errors.Join(err, errors.New("the Service has no address"))
				}
				url = "http://" + service.Status.LoadBalancer.Ingress[0].IP + "/"
				_, err = post(outside, url)
				return err
			})
			check := fmt.Sprintf("http://%s:%d/healthz", clustertest.NodeAddress, service.Spec.HealthCheckNodePort)
			_, err := post(outside, check)
			require.NoError(t, err, "the load balancer's check of the node")

			clients := startLoad(t, 1, clustertest.DialFromOutside, func() string { return url })
			noticed := time.After(notices)
			require.NoError(t, c.Client.CoreV1().Pods("sluice").Delete(t.Context(), "sluice-0", metav1.DeleteOptions{}))
			<-noticed
			_, err = post(outside, check)
			require.ErrorContains(t, err, "503", "the load balancer's check of the node")
			clients.stop()
			answers, failures := clients.take()
			t.Logf("%d answers, %d failures %v", answers, len(failures), failures[:min(len(failures), 1)])
			require.Positive(t, answers)
			require.Equal(t, test.loses, len(failures) > 0, "whether connections were lost")
		})
	}
}

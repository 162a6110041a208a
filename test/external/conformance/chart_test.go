package conformance

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/gateway-api/conformance/utils/kubernetes"

	"sluice/test/external/conformance/clustertest"
)

// shop is a service with two pods, and a Gateway. The echo server ends at once, so a hook keeps it running while
// gateways learn that its pod stops.
const shop = `
apiVersion: apps/v1
kind: Deployment
metadata: {name: items}
spec:
  replicas: 2
  selector: {matchLabels: {app: items}}
  template:
    metadata: {labels: {app: items}}
    spec:
      containers:
        - name: items
          image: echo-basic
          readinessProbe: {httpGet: {path: /health, port: 3000}, periodSeconds: 1, timeoutSeconds: 5}
          lifecycle: {preStop: {sleep: {seconds: 5}}}
---
apiVersion: v1
kind: Service
metadata: {name: items}
spec: {selector: {app: items}, ports: [{name: http, port: 80, targetPort: 3000}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: shop}
spec: {gatewayClassName: sluice, listeners: [{name: http, protocol: HTTP, port: 80}]}
`

// route returns an HTTPRoute for the path /NAME, whose answers have the header Version.
func route(name string, version int) string {
	return fmt.Sprintf(`{"apiVersion": "gateway.networking.k8s.io/v1", "kind": "HTTPRoute", "metadata": {"name": %[1]q},
"spec": {"parentRefs": [{"name": "shop"}], "rules": [{"matches": [{"path": {"value": "/%[1]s"}}],
  "filters": [{"type": "ResponseHeaderModifier",
    "responseHeaderModifier": {"set": [{"name": "Version", "value": "%d"}]}}],
  "backendRefs": [{"name": "items", "port": 80}]}]}}`, name, version)
}

// openShop applies the objects of shop, and returns the Gateway's URL.
func openShop(c *clustertest.Cluster) string {
	c.Apply(shop)
	c.Run("kubectl", "wait", "--for=condition=Programmed", "--timeout="+clustertest.Patience.String(), "gateway/shop")
	return "http://" + c.Run("kubectl", "get", "gateway/shop", "--output=jsonpath={.status.addresses[0].value}")
}

// awaitStatus waits until a URL answers with a status.
func awaitStatus(c *clustertest.Cluster, host, url string, want int) {
	client := http.Client{Timeout: time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	c.Await(fmt.Sprint("the status ", want, " from ", url), func(ctx context.Context) error {
		r, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
		if err != nil {
			return err
		}
		r.Host = host
		answer, err := client.Do(r)
		if err != nil {
			return err
		}
		if answer.Body.Close(); answer.StatusCode != want {
			return fmt.Errorf("got %s", answer.Status)
		}
		return nil
	})
}

func policy(settings string) string {
	return `---
{apiVersion: sluice.dev/v1alpha1, kind: RoutePolicy, metadata: {name: items}, spec: {
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: items}], ` + settings + `}}`
}

const ingress = `
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: old
  namespace: default
  annotations:
    nginx.ingress.kubernetes.io/rewrite-target: /status/$2
    nginx.ingress.kubernetes.io/ssl-redirect: "false"
spec:
  tls: [{hosts: [old.example], secretName: old}]
  rules:
    - host: old.example
      http:
        paths:
          - path: /old(/|$)(.*)
            pathType: ImplementationSpecific
            backend: {service: {name: items, port: {number: 80}}}
`

// TestChart does what the manual tells a user to do.
func TestChart(t *testing.T) {
	c := install(t, "standard", "replicas=1", "drain.delaySeconds=0")
	url := openShop(c)
	c.Apply(route("items", 1))
	awaitStatus(c, "", url+"/items", http.StatusOK)

	t.Run("a policy is checked when it is applied", func(t *testing.T) {
		for settings, want := range map[string]string{
			`auth: required, require: [read:items], tiers: [gold], timeout: 5s, max_body: 1MiB`: "",
			`limit: {requests: 10, per: 1m, by: address, burst: {rate: 5/s}}, cost: 2`:          "",
			`waf: {mode: off}, compress: on, retry: {"on": [connect, 503], budget: 0.5}`:        "",
			`compress: {min_size: 2KiB}, cors: {origins: ["*"]}, ip: {deny: [10.0.0.0/8]}`:      "",

			`auth: requierd`:                `supported values: "required"`,
			`limits: {requests: 10}`:        `unknown field "spec.limits"`,
			`service: other`:                `unknown field "spec.service"`,
			`cors: {methods: [GET]}`:        "spec.cors.origins: Required",
			`limit: {requests: 0}`:          "greater than or equal to 1",
			`limit: {requests: 1, per: 1y}`: "spec.limit.per",
			`timeout: soon`:                 "spec.timeout",
			`waf: {mode: blok}`:             "spec.waf.mode",
			`ip: {deny: [office]}`:          "spec.ip.deny[0]",
		} {
			_, err := c.Try(policy(settings), "kubectl", "create", "--dry-run=server", "--filename=-")
			if want == "" {
				assert.NoError(t, err, settings)
			} else {
				assert.ErrorContains(t, err, want, settings)
			}
		}
	})

	t.Run("a policy applies", func(*testing.T) {
		c.Apply(policy(`auth: none, limit: {requests: 3, per: 1h, by: address}, waf: {mode: off}, compress: on`))
		c.Run("kubectl", "wait", "--for=jsonpath={.status.ancestors[0].conditions[0].status}=True", "routepolicy/items")
		awaitStatus(c, "", url+"/items", http.StatusTooManyRequests)
		c.Run("kubectl", "delete", "routepolicy/items")
		awaitStatus(c, "", url+"/items", http.StatusOK)
	})

	t.Run("the pods change nothing but status outside their namespace", func(t *testing.T) {
		for _, act := range []string{"create services", "patch httproutes", "patch secrets", "create pods"} {
			out, _ := c.Try("", "kubectl", append(strings.Fields("auth can-i "+act),
				"--as=system:serviceaccount:sluice:sluice")...) // no is a failure
			assert.Equal(t, "no\n", out, act)
		}
	})

	t.Run("imported Ingresses work beside the objects", func(t *testing.T) {
		dir := t.TempDir()
		in := func(name string) string { return filepath.Join(dir, name) }
		c.Apply(ingress)
		objects := c.Run("kubectl", "get", "ingress,service", "--all-namespaces", "--output=yaml")
		require.NoError(t, os.WriteFile(in("ingress.yaml"), []byte(objects), 0o600))
		c.Run(os.Getenv("SLUICE_TEST_BINARY"), "config", "import", "ingress", in("ingress.yaml"), "--config", in("sluice.yaml"))
		secret := kubernetes.MustCreateSelfSignedCertSecret(t, "sluice", "old", []string{"old.example"})
		_, err := c.Client.CoreV1().Secrets("sluice").Create(t.Context(), secret, metav1.CreateOptions{})
		require.NoError(t, err)
		c.Run("helm", "upgrade", "sluice", *chart, "--namespace=sluice", "--reset-then-reuse-values",
			"--set-file=config="+in("sluice.yaml"), "--set=tlsSecrets={old},ports.https.port=443,"+
				"ports.https.containerPort=8443")
		awaitRollout(c)
		address := c.Run("kubectl", "get", "service/sluice", "--namespace=sluice",
			"--output=jsonpath={.spec.clusterIP}")
		awaitStatus(c, "old.example", "http://"+address+"/old/202", http.StatusAccepted)
		awaitStatus(c, "", url+"/items", http.StatusOK)
	})
}

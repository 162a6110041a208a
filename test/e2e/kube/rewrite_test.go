package kube

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"sluice/internal/testkit"
)

// The first rule makes /shop a possible root of the service, and the second forwards paths below /shop. The Gateway
// API's conformance test HTTPRouteRewritePath has such a pair.
const overlappingRewrites = `
httproutes/shop:
  spec:
    parentRefs: [{kind: Gateway, name: edge}]
    rules:
      - name: cart
        matches: [{path: {value: /shop/cart}}]
        filters: [{urlRewrite: {path: {type: ReplacePrefixMatch, replacePrefixMatch: /cart}}}]
        backendRefs: &shop [{kind: Service, name: shop, port: 80}]
      - matches: [{path: {value: /shop/beta}}]
        filters:
          - urlRewrite: {path: {type: ReplacePrefixMatch, replacePrefixMatch: /shop}}
          - requestHeaderModifier:
              set: [{name: x-note, value: beta}]
              add: [{name: x-via, value: edge}]
              remove: [x-debug]
        backendRefs: *shop
      - matches: [{path: {value: /basket}}]
        filters: [{urlRewrite: {path: {type: ReplaceFullPath, replaceFullPath: /cart}}}]
        backendRefs: *shop
      - matches: [{path: {value: /v1}}]
        filters: [{urlRewrite: {path: {type: ReplacePrefixMatch, replacePrefixMatch: /}}}]
        backendRefs: *shop
endpointslices/shop:
  metadata: {labels: {kubernetes.io/service-name: shop}}
  ports: [{port: %d}]
  endpoints: [{addresses: [127.0.0.1]}]
`

func TestRulesWithOverlappingRewritesKeepTheirFilters(t *testing.T) {
	t.Parallel()
	pod := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, r.URL.Path, r.Header["X-Note"])
	}))
	t.Cleanup(pod.Close)
	api := startAPIServerMock(t)
	api.apply(gatewayAPIObjects)
	api.apply(overlappingRewrites, pod.Listener.Addr().(*net.TCPAddr).Port)
	_, client := startOnMock(t, api, mockSettings(t, api))
	testkit.Await(t, "the pod", func() bool { return client.Get("/v1/items").Status == http.StatusOK })
	for path, want := range map[string]string{
		"/shop/cart/7": "/cart/7[]", "/shop/beta/cart": "/shop/cart[beta]", "/basket/7": "/cart[]", "/v1": "/[]",
	} {
		if got := client.Get(path); string(got.Body) != want {
			t.Errorf("%s: %d %s, want %s", path, got.Status, got.Body, want)
		}
	}
}

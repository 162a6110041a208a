//go:build integration

package node

import (
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/test/internal/bound"
	"sluice/test/internal/catest"
	"sluice/test/internal/gateways"
	"sluice/test/internal/releases"
)

// TestANewNodeGetsTheCertificates starts a node without data, as Kubernetes does. It must order no certificates, because
// authorities issue only a few for the same name in a week. The only other node has a released version without ACME,
// and must carry the entries.
func TestANewNodeGetsTheCertificates(t *testing.T) {
	t.Parallel()
	releases.Beside(t, releases.V01, newNodeGetsTheCertificates)
}

func newNodeGetsTheCertificates(t *testing.T, _ int, released string) {
	c := catest.NewCluster(t, 90*86400, true)
	old, first, second := c.Nodes[0], c.Nodes[1], c.Nodes[2]
	old.Command.Path = released
	old.Vars["Released"] = true
	old.Launch()
	c.LeadTo(c.Hosts[1])
	first.Launch()
	var want string
	first.Eventually(testkit.Timeout, func() (err error) {
		want, err = c.Serial(1, "api.gateway.test")
		return err
	})
	first.Stop()
	second.Launch()
	second.Eventually(testkit.Timeout, func() error {
		got, err := c.Serial(2, "api.gateway.test")
		if err == nil && got != want {
			t.Errorf("the new node has the certificate %s, want %s", got, want)
		}
		return err
	})
}

// TestAnAuthorityThatDoesNotAnswer checks that the gateway serves all the same, and says what is wrong.
func TestAnAuthorityThatDoesNotAnswer(t *testing.T) {
	t.Parallel()
	up := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "hello") }))
	defer up.Close()
	secure := testkit.FreeAddr(t)
	g := testkit.StartGateway(t, gateways.PublicConfig, map[string]any{"Upstream": up.URL, "More": "", "Listener": "", "Listeners": `{address: "` + secure +
		`", tls: {acme: {domains: [api.gateway.test], url: "https://` + testkit.FreeAddr(t) + `/nobody"}}}`})
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
	defer client.CloseIdleConnections()
	if err := catest.GetOK(client, "https://"+secure+"/"); err != nil {
		t.Error(err)
	}
	g.WaitOutput("no certificate from the authority.*connection refused", bound.Wait(30*time.Second))
	g.Eventually(testkit.Timeout, func() error {
		if got := string(testkit.NewClient(t, g.AdminURL).Get("/readyz").Want(200).Body); !strings.Contains(got, "no certificate for api.gateway.test") {
			return fmt.Errorf("/readyz says %s", got)
		}
		return nil
	})
	metrics := string(testkit.NewClient(t, g.AdminURL).Get("/metrics").Want(200).Body)
	for _, want := range []string{`sluice_acme_orders_total{result="failed"} 1`, `sluice_alert_signal{kind="acme",about="api.gateway.test"} 1`} {
		if !strings.Contains(metrics, want) {
			t.Errorf("the metrics lack %s", want)
		}
	}
}

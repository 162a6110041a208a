package acme

import (
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"os"
	"testing"

	"sluice/conf"
	"sluice/internal/must"
	"sluice/internal/testkit"
)

func TestAnEditOfTheCAFileApplies(t *testing.T) {
	server := httptest.NewTLSServer(http.NotFoundHandler())
	defer server.Close()
	file := testkit.WriteCertificates(t, t.TempDir(), "other").CA
	client := must.Get(clientOf(conf.ACME{CA: file}))
	if _, err := client.Head(server.URL); err == nil {
		t.Fatal("the server is trusted before the edit")
	}
	must.Do(os.WriteFile(file, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600))
	response, err := client.Head(server.URL)
	if err != nil {
		t.Fatalf("after the edit: %v", err)
	}
	response.Body.Close()
}

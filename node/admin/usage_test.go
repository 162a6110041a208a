package admin

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/node/admin/logapi"
	"sluice/node/admin/usageapi"
)

func TestAQuotaIsBrokenDownByTheLogsOfAllNodes(t *testing.T) {
	dir, now := t.TempDir(), time.Now().UTC()
	line := func(ago time.Duration, tenant, key, route, result string, cost int) string {
		const form = `{"time":"%s","tenant":%q,"key_id":%q,"route":%q,"limit":"tenant","limit_result":%q`
		text := fmt.Sprintf(form, now.Add(-ago).Format("2006-01-02T15:04:05.000Z"), tenant, key, route, result)
		if cost > 0 {
			text += fmt.Sprintf(`,"cost":%d`, cost)
		}
		return text + "}\n"
	}
	logs := []string{
		line(2*time.Hour, "acme", "k1", "/a", "admit", 1) + // of the previous window
			strings.Repeat(line(time.Minute, "acme", "k1", "/a", "admit", 0), 3) +
			line(0, "globex", "k9", "/a", "admit", 1),
		strings.Repeat(line(time.Minute, "acme", "k2", "/b", "admit", 5), 2) +
			`{"time":"` + now.Format("2006-01-02T15:04:05.000Z") +
			`","status":401,"tenant":"acme","tier":"premium","auth":"jwt","route":"/a"}` + "\n" +
			line(0, "acme", "k1", "/a", "refuse", 1),
	}
	nodes := []logapi.Node{loggedNode("gone", "")}
	for i, text := range logs {
		file := filepath.Join(dir, fmt.Sprint(i))
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		nodes = append(nodes, loggedNode(fmt.Sprint("gw-", i), file))
	}
	s, _ := newServer(t, new(bool))
	s.logNodes = func() []logapi.Node { return nodes }
	w := ask(t, s, http.MethodGet, "/api/v1/tenants/acme/usage?by=key,route", "Bearer oidc-viewer")
	var got struct {
		Items []usageapi.Usage
		logapi.UsageParts
	}
	if err := json.Unmarshal(w.Body.Bytes(), &got); err != nil || w.Code != http.StatusOK {
		t.Fatalf("%d %v %s", w.Code, err, w.Body)
	}
	want := `[{[k2 /b] 2 10 0} {[k1 /a] 4 3 1} {[ /a] 1 0 0}]`
	if text := fmt.Sprint(got.Parts); text != want || !slices.Equal(got.Missing, []string{"gone"}) {
		t.Errorf("parts %s, missing %v; want %s", text, got.Missing, want)
	}
	if got.Items[0].Tier == "premium" {
		t.Error("the tier is that of a line in the log, want the one that the gateway applies")
	}
	w = ask(t, s, http.MethodGet, "/api/v1/tenants/acme/usage?by=colour", "Bearer oidc-viewer")
	if w.Code != http.StatusUnprocessableEntity {
		t.Errorf("by=colour: %d", w.Code)
	}
}

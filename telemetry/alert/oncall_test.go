package alert

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"unicode/utf8"

	"github.com/tidwall/gjson"

	"sluice/conf"
)

// wantFields compares fields of a JSON body, by their paths.
func wantFields(t *testing.T, body []byte, want map[string]string) {
	t.Helper()
	for path, value := range want {
		if got := gjson.GetBytes(body, path).String(); got != value {
			t.Errorf("%s is %q, want %q in %s", path, got, value, body)
		}
	}
}

// fireAndEnd sends the start and the end of an alert with a long summary.
func fireAndEnd(t *testing.T, format, path string) (opens, closes asked) {
	url, got := server(t, http.StatusAccepted)
	r, n := newWebhook(conf.Webhook{URL: conf.Secret(url + path), Format: format, Key: "k3y"}), example()
	n.Alerts[0].Summary, n.Alerts[0].URL = strings.Repeat("é", 2000), "https://sluice.example/ui/"
	for _, state := range []State{Firing, Resolved} {
		n.Alerts[0].State = state
		if err := r.send(t.Context(), n); err != nil {
			t.Fatal(err)
		}
	}
	return <-got, <-got
}

func TestPagerDutyGetsEventsV2(t *testing.T) {
	opens, closes := fireAndEnd(t, "pagerduty", "/v2/enqueue")
	wantFields(t, opens.body, map[string]string{
		"routing_key": "k3y", "event_action": "trigger", "payload.severity": "critical", "payload.source": "gw-1",
		"payload.timestamp": "2026-11-26T03:01:10Z", "payload.custom_details.route": "/api/*", "client_url": "https://sluice.example/ui/",
	})
	key, summary := gjson.GetBytes(opens.body, "dedup_key").String(), gjson.GetBytes(opens.body, "payload.summary").String()
	wantFields(t, closes.body, map[string]string{"routing_key": "k3y", "event_action": "resolve", "dedup_key": key})
	if n := utf8.RuneCountInString(summary); key == "" || len(key) > 255 || n == 0 || n > 1024 {
		t.Errorf("the key is %q, and the summary has %d characters", key, n)
	}
}

func TestOpsgenieGetsAlertsAndTheirClose(t *testing.T) {
	for path, want := range map[string]string{
		"": "/v2/alerts", "/v2/alerts/": "/v2/alerts", "/jsm/ops/integration/v2": "/jsm/ops/integration/v2/alerts",
	} {
		opens, closes := fireAndEnd(t, "opsgenie", path)
		wantFields(t, opens.body, map[string]string{"priority": "P1", "source": "gw-1", "details.route": "/api/*"})
		alias, message := gjson.GetBytes(opens.body, "alias").String(), gjson.GetBytes(opens.body, "message").String()
		if opens.path != want || closes.path != want+"/"+alias+"/close?identifierType=alias" || !json.Valid(closes.body) {
			t.Errorf("%q: requests to %s and %s", path, opens.path, closes.path)
		}
		if n := utf8.RuneCountInString(message); n == 0 || n > 130 || closes.header.Get("Authorization") != "GenieKey k3y" {
			t.Errorf("a message of %d characters, with %v", n, closes.header)
		}
	}
}

func TestATestOpensAndClosesAnIncident(t *testing.T) {
	url, got := server(t, http.StatusAccepted)
	e := New(Options{Node: "gw-1"})
	w := conf.Webhook{URL: conf.Secret(url), Format: "pagerduty", Key: "k3y", Timeout: conf.Duration(time.Minute)}
	e.SetConfig(&Config{Receivers: []*Receiver{newWebhook(w)}})
	if d := e.Test(t.Context()); d[0].Error != "" || len(got) != 2 {
		t.Fatalf("%v after %d requests", d, len(got))
	}
	wantFields(t, (<-got).body, map[string]string{"event_action": "trigger", "payload.severity": "info"})
	wantFields(t, (<-got).body, map[string]string{"event_action": "resolve"})
}

func TestEachAlertIsAnIncidentOfItsOwn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.conf.Receivers[0].single = true
		_, stop := r.start(lead(true))
		defer stop()
		pass := func(node string, used float64) {
			r.set(node, used)
			synctest.Sleep(2 * time.Minute)
		}
		fail := func(err error) {
			r.mu.Lock()
			defer r.mu.Unlock()
			r.fails = err
		}
		pass("a", .95)
		pass("b", .95)
		r.want("two alerts", "firing: firing a", "firing: firing b")
		pass("a", .5)
		r.want("one has ended", "resolved: resolved a")
		fail(errors.New("down"))
		pass("b", .5)
		pass("b", .95)
		fail(nil)
		pass("b", .95)
		r.want("the receiver has missed an end", "resolved: resolved b", "firing: firing b")
	})
}

func TestTeamsGetsACardThatFits(t *testing.T) {
	url, got := server(t, http.StatusAccepted)
	n := example()
	n.Alerts[0].URL, n.Alerts[0].Command = "https://sluice.example/ui/", strings.Repeat("[a](http://b)\x01", 150)
	n.Alerts = slices.Repeat(n.Alerts, 100)
	if err := newWebhook(conf.Webhook{URL: conf.Secret(url), Format: "teams"}).send(t.Context(), n); err != nil {
		t.Fatal(err)
	}
	body := (<-got).body
	const card = "attachments.0.content."
	wantFields(t, body, map[string]string{
		"type": "message", "attachments.0.contentType": "application/vnd.microsoft.card.adaptive", card + "type": "AdaptiveCard",
		card + "body.0.inlines.0.text": n.title(), card + "body.1.inlines.0.type": "TextRun", card + "actions.0.url": "https://sluice.example/ui/",
	})
	if len(body) > 28_000 || !strings.Contains(string(body), " more") {
		t.Errorf("a card of %d bytes: %s", len(body), body)
	}
}

func TestMailLogsInWithAToken(t *testing.T) {
	issuer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		if r.PostFormValue("grant_type") != "client_credentials" || r.PostFormValue("client_secret") != "s3cret" {
			w.WriteHeader(http.StatusUnauthorized)
			fmt.Fprint(w, `{"error":"invalid_client","error_description":"AADSTS7000215: Invalid client secret provided.\r\nTrace ID: 1"}`)
			return
		}
		token := map[bool]string{true: "t0ken", false: "for-graph"}[r.PostFormValue("scope") == "https://outlook.office365.com/.default"]
		fmt.Fprintf(w, `{"token_type":"Bearer","expires_in":3599,"access_token":%q}`, token)
	}))
	defer issuer.Close()
	addr, file := startMail(t, "PLAIN")
	send := func(secret conf.Secret, scope string) error {
		return newEmail(conf.Email{
			SMTP: "smtp://" + addr, From: "Sluice <sluice@example.com>", To: []string{"ops@example.com"},
			OAuth: &conf.MailOAuth{TokenURL: issuer.URL, ClientID: "app", ClientSecret: secret, Scope: scope},
		}).send(t.Context(), example())
	}
	err := send("s3cret", "https://outlook.office365.com/.default")
	if text, _ := os.ReadFile(file); err != nil || !strings.HasPrefix(string(text), "FROM sluice@example.com TO ops@example.com AS token") {
		t.Errorf("%v: %s", err, text)
	}
	if err := send("expired", ""); err == nil || !strings.HasSuffix(err.Error(), "401 invalid_client AADSTS7000215: Invalid client secret provided.") {
		t.Errorf("with a wrong secret: %v", err)
	}
	if err := send("s3cret", "other"); err == nil || !strings.Contains(err.Error(), "log-in: 535") {
		t.Errorf("with a wrong token: %v", err)
	}
}

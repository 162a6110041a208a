package alert

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"time"

	"sluice/conf"
	"sluice/internal/webhook"
)

// client follows no redirects, so that alerts go only to the configured address.
var client = &http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}

// post sends body as JSON. The error contains neither the address nor the body, as both may be secret.
func post(ctx context.Context, address string, body any, set func(http.Header, []byte)) error {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false) // conditions have < and >
	if err := e.Encode(body); err != nil {
		return err
	}
	text := bytes.TrimSpace(b.Bytes())
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, address, bytes.NewReader(text))
	if err != nil {
		return errors.New("the address is invalid")
	}
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("User-Agent", "sluice")
	set(request.Header, text)
	response, err := client.Do(request)
	if err != nil {
		if failed, ok := errors.AsType[*url.Error](err); ok {
			err = failed.Err
		}
		return err
	}
	defer response.Body.Close()
	_, _ = io.CopyN(io.Discard, response.Body, 64<<10) // so that the connection can be used again
	if response.StatusCode/100 != 2 {
		return fmt.Errorf("answered %d%s", response.StatusCode, webhook.Hint(request.Header, response.StatusCode))
	}
	return nil
}

// newWebhook returns a receiver that gets POST requests with a [Notification], or in the format of its service.
func newWebhook(w conf.Webhook) *Receiver {
	if service, ok := onCallServices[w.Format]; ok {
		return newOnCall(w, service)
	}
	address := w.URL.Reveal()
	key, err := conf.SigningKey(w.Secret)
	if err != nil {
		panic("BUG: a webhook that was not validated: " + err.Error())
	}
	return newReceiver(w.Name, w.Severity, w.Timeout, address, func(ctx context.Context, n *Notification) error {
		var body any = n
		switch w.Format {
		case "slack":
			body = slackOf(n)
		case "teams":
			body = teamsOf(n)
		}
		return post(ctx, address, body, func(h http.Header, text []byte) {
			if len(key) > 0 {
				webhook.Sign(h, key, n.id, n.Time, text)
			}
		})
	})
}

// slackMessage is the body of an incoming webhook of Slack. Mattermost, Rocket.Chat and Discord (at /slack)
// accept it as well.
type slackMessage struct {
	Text        string            `json:"text"`
	Attachments []slackAttachment `json:"attachments"`
}

type slackAttachment struct {
	Color    string `json:"color"`
	Fallback string `json:"fallback"`
	Text     string `json:"text"`
	Footer   string `json:"footer"`
	Time     int64  `json:"ts"`
}

var slackEscaper = strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;")

// maxShown is how many alerts a mail or chat message lists.
const maxShown = 20

func slackOf(n *Notification) slackMessage {
	color := map[string]string{"firing": "danger", "resolved": "good"}[n.Status]
	if n.Status == "firing" && n.Severity == "info" {
		color = "warning"
	}
	lines := n.lines()
	for i, line := range lines {
		lines[i] = "• " + slackEscaper.Replace(line)
	}
	return slackMessage{
		Text: slackEscaper.Replace(n.title()),
		Attachments: []slackAttachment{{
			Color: color, Fallback: slackEscaper.Replace(n.title()), Text: strings.Join(lines, "\n"),
			Footer: slackEscaper.Replace(fmt.Sprintf("%s · %s · %s", n.Severity, n.Condition, n.Node)), Time: n.Time.Unix(),
		}},
	}
}

// title returns the notification's title in mail and chat messages.
func (n *Notification) title() string {
	return fmt.Sprintf("[%s] %s: %s", strings.ToUpper(n.Status), n.Rule, n.Summary)
}

// lines describes the alerts for mail and chat messages, each with the command that helps to find the cause.
func (n *Notification) lines() (lines []string) {
	for i := range n.Alerts {
		if i == maxShown {
			return append(lines, fmt.Sprintf("and %d more", len(n.Alerts)-i))
		}
		a := &n.Alerts[i]
		line := a.Summary + ", since " + a.Fired.UTC().Format(time.DateTime) + " UTC"
		if a.Command != "" {
			line += "\n   " + a.Command
		}
		if a.URL != "" {
			line += "\n   " + a.URL
		}
		if a.State == Resolved {
			from, to := a.Fired.UTC().Format(time.DateTime), a.Ended.UTC().Format(time.DateTime)
			line = "over: " + a.Summary + ", from " + from + " to " + to + " UTC"
		}
		lines = append(lines, line)
	}
	return lines
}

// alertmanagerRepeat is how often an Alertmanager is notified again. It regards an alert as resolved when it
// gets no more notifications of it.
const alertmanagerRepeat = time.Minute

// newAlertmanager returns a receiver that uses Alertmanager's API v2.
func newAlertmanager(m conf.Alertmanager) *Receiver {
	address := strings.TrimSuffix(m.URL, "/") + "/api/v2/alerts"
	r := newReceiver(m.Name, m.Severity, m.Timeout, m.URL, func(ctx context.Context, n *Notification) error {
		return post(ctx, address, alertmanagerAlerts(n), func(h http.Header, _ []byte) {
			switch {
			case m.Token != "":
				h.Set("Authorization", "Bearer "+m.Token.Reveal())
			case m.Username != "":
				credentials := m.Username + ":" + m.Password.Reveal()
				h.Set("Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(credentials)))
			}
		})
	})
	r.expiresSilently = true
	return r
}

// alertmanagerAlert is postableAlert of Alertmanager's API v2.
type alertmanagerAlert struct {
	Labels      map[string]string `json:"labels"`
	Annotations map[string]string `json:"annotations"`
	StartsAt    time.Time         `json:"startsAt"`
	EndsAt      time.Time         `json:"endsAt"`
	URL         string            `json:"generatorURL,omitempty"` // the link to the source on Alertmanager's page
}

func alertmanagerAlerts(n *Notification) []alertmanagerAlert {
	list := make([]alertmanagerAlert, len(n.Alerts))
	for i := range n.Alerts {
		a := &n.Alerts[i]
		m := alertmanagerAlert{
			Labels:      map[string]string{"alertname": a.Rule, "severity": a.Severity, "kind": a.Kind, "job": "sluice"},
			Annotations: map[string]string{"summary": a.Summary, "description": a.Condition},
			StartsAt:    a.Fired, EndsAt: n.until, URL: a.URL,
		}
		if a.Command != "" {
			m.Annotations["command"] = a.Command
		}
		if a.Runbook != "" {
			m.Annotations["runbook"] = a.Runbook
		}
		maps.Copy(m.Labels, a.Labels)
		if a.State == Resolved {
			m.EndsAt = a.Ended
		}
		list[i] = m
	}
	return list
}

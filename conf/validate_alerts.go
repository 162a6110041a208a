package conf

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"net/mail"
	"net/url"
	"strings"
)

// alerts checks the alert rules and their receivers.
func (v *validator) alerts() {
	a := &v.doc.Alerts
	for _, name := range sortedKeys(a.Rules) {
		at := keyPath("alerts.rules", name)
		text := a.Rules[name]
		if text == AlertOff || v.broken(at) {
			if _, known := DefaultAlertRules[name]; !known && text == AlertOff {
				v.warnf(at, DidYouMean(name, "rules", sortedKeys(DefaultAlertRules)), "no rule of that name is in force by itself, so nothing is taken out of force")
			}
			continue
		}
		_, err := parseAlertRule(name, text)
		if _, environment := v.dec.written[at]; environment && err != nil {
			err = &valueError{"is not a condition", alertHint} // the other messages may quote it
		}
		v.syntax(at, text, err)
	}
	names := map[string]string{}
	receiver := func(at, name, kind string, i int) {
		called := ReceiverName(kind, i, name)
		other, taken := names[called]
		switch {
		case taken && name != "" && v.given(other+".name"):
			v.errorf(at+".name", "give each receiver a name of its own", "is the name of %s, too", other)
		case taken:
			v.warnf(at+".name", "give each receiver a name of its own",
				"logs and metrics cannot tell this receiver from %s: both are called %q", other, called)
		}
		names[called] = at
	}
	for i, w := range a.Webhooks {
		at := indexPath("alerts.webhooks", i)
		receiver(at, w.Name, "webhook", i)
		if w.URL != "" {
			// The URL is secret, so no message quotes it.
			if _, err := webURL(w.URL.Reveal(), "https", "http"); err != nil {
				v.errorf(at+".url", err.Hint, "the address %s", err.Message)
			}
		}
		v.webhookKey(at, &w)
		if _, err := SigningKey(w.Secret); err != nil {
			v.errorf(at+".secret", "write at least 16 characters, or whsec_ and base64 of 16 bytes or more", "is not a signing key: %v", err)
		}
	}
	for i := range a.Alertmanagers {
		m, at := &a.Alertmanagers[i], indexPath("alerts.alertmanagers", i)
		receiver(at, m.Name, "alertmanager", i)
		if m.URL != "" && !v.broken(at+".url") {
			u, err := webURL(m.URL, "http", "https")
			v.syntax(at+".url", m.URL, err)
			if err == nil && u.User != nil {
				v.errorf(at+".url", "use username and password", "the URL holds a user or a password")
			}
		}
		if m.Token != "" && m.Username != "" {
			v.errorf(at+".token", "leave one of them out", "token and username are both given")
		}
	}
	for i := range a.Email {
		at := indexPath("alerts.email", i)
		receiver(at, a.Email[i].Name, "email", i)
		v.email(at, &a.Email[i])
	}
}

// webhookKey checks that a webhook has the URL or the key that its format needs.
func (v *validator) webhookKey(at string, w *Webhook) {
	keyed := w.Format == "pagerduty" || w.Format == "opsgenie"
	switch {
	case v.broken(at+".format") || v.broken(at+".key") || v.broken(at+".url"):
	case keyed && w.Key == "":
		v.errorf(at, "add key: that of the integration", "the format %s needs a key", w.Format)
	case !keyed && w.Key != "":
		v.errorf(at+".key", "remove it; to sign requests, write secret", "only pagerduty and opsgenie have a key")
	case !keyed && w.URL == "":
		v.errorf(at, "add url", "the format %s needs a url", w.Format)
	}
}

// ReceiverName returns the name of the i-th receiver of a kind: that of the configuration or, without one, such
// as webhook-1.
func ReceiverName(kind string, i int, configured string) string {
	return cmp.Or(configured, fmt.Sprintf("%s-%d", kind, i+1))
}

func (v *validator) email(at string, m *Email) {
	if m.SMTP != "" && !v.broken(at+".smtp") {
		const hint = "write it as smtp://mail.example.com:587 or smtps://mail.example.com:465"
		u, err := url.Parse(m.SMTP)
		switch {
		case err != nil || u.Scheme != "smtp" && u.Scheme != "smtps" || u.Hostname() == "":
			v.errorf(at+".smtp", hint, "%s is not a mail server", v.quote(at+".smtp", m.SMTP))
		case u.User != nil:
			v.errorf(at+".smtp", "use username and password", "the URL holds a user or a password")
		case strings.Trim(u.Path, "/") != "" || u.RawQuery != "":
			v.errorf(at+".smtp", hint, "%s has more than a host and a port", v.quote(at+".smtp", m.SMTP))
		}
	}
	address := func(at, text string) {
		if text == "" || v.broken(at) {
			return
		}
		if _, err := mail.ParseAddress(text); err != nil {
			v.errorf(at, "write it as ops@example.com", "%s is not an address", v.quote(at, text))
		}
	}
	address(at+".from", m.From)
	for i, to := range m.To {
		address(indexPath(at+".to", i), to)
	}
	switch {
	case m.OAuth != nil:
		v.mailOAuth(at, m)
	case (m.Username == "") != (m.Password == ""):
		v.errorf(at, "give both username and password, or neither", "logs in with half of what that needs")
	case m.Password != "" && strings.Contains(strings.ToLower(m.SMTP), "//smtp.office365.com"):
		v.warnf(at+".password", "log in with oauth instead", "Exchange Online is ending passwords for SMTP")
	}
}

func (v *validator) mailOAuth(at string, m *Email) {
	if m.Password != "" {
		v.errorf(at+".password", "leave one of them out", "password and oauth are both given")
	}
	at += ".oauth.token_url"
	if m.OAuth.TokenURL == "" || v.broken(at) {
		return
	}
	u, err := webURL(m.OAuth.TokenURL, "https", "http")
	v.syntax(at, m.OAuth.TokenURL, err)
	if err == nil && u.Scheme == "http" && u.Hostname() != "localhost" && !net.ParseIP(u.Hostname()).IsLoopback() {
		v.errorf(at, "write https://", "the client secret would cross the network without TLS")
	}
}

// SigningKey returns the bytes of a webhook's secret, or nil when there is none.
func SigningKey(s Secret) ([]byte, error) {
	text := s.Reveal()
	if text == "" {
		return nil, nil
	}
	key := []byte(text)
	if encoded, ok := strings.CutPrefix(text, "whsec_"); ok {
		var err error
		if key, err = base64.StdEncoding.DecodeString(encoded); err != nil {
			return nil, errors.New("what follows whsec_ is not base64")
		}
	}
	if len(key) < 16 {
		return nil, errors.New("it is shorter than 16 bytes")
	}
	return key, nil
}

// MailServer returns the address to connect to, and whether the server speaks TLS from the start.
func MailServer(smtp string) (address string, implicitTLS bool) {
	u, err := url.Parse(smtp)
	if err != nil {
		panic("BUG: a mail server that was not validated")
	}
	implicitTLS = u.Scheme == "smtps"
	port := u.Port()
	switch {
	case port != "":
	case implicitTLS:
		port = "465"
	default:
		port = "587"
	}
	return net.JoinHostPort(u.Hostname(), port), implicitTLS
}

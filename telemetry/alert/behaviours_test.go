package alert

import (
	"context"
	"net"
	"testing"

	"sluice/conf"
	"sluice/internal/callout"
	"sluice/internal/testkit/receivers"
)

func TestAlertsSurviveWhatReceiversDo(t *testing.T) {
	for name, open := range map[string]func(url string, files *conf.ReceiverTLS) *Receiver{
		"webhook": func(url string, files *conf.ReceiverTLS) *Receiver {
			return newWebhook(conf.Webhook{URL: conf.Secret(url), Secret: "0123456789abcdef", TLS: files})
		},
		"pagerduty": func(url string, files *conf.ReceiverTLS) *Receiver {
			return newWebhook(conf.Webhook{URL: conf.Secret(url), Format: "pagerduty", Key: "k", TLS: files})
		},
		"alertmanager": func(url string, files *conf.ReceiverTLS) *Receiver {
			return newAlertmanager(conf.Alertmanager{URL: url, TLS: files})
		},
	} {
		t.Run(name, func(t *testing.T) {
			receivers.Test(t, receivers.User{
				Retry: retry,
				Open: func(_ *testing.T, url string, given *callout.TLS) func(context.Context) error {
					files := (*conf.ReceiverTLS)(given)
					r, n := open(url, files), example()
					return func(ctx context.Context) error { return r.send(ctx, n) }
				},
			})
		})
	}
}

func TestOnlyALocalRelayWithoutLogInMayHaveAnyCertificate(t *testing.T) {
	for name, c := range map[string]struct {
		m             mailer
		host, address string
		verified      bool
	}{
		"local":              {mailer{}, "127.0.0.1", "127.0.0.1", false},
		"localhost":          {mailer{}, "localhost", "::1", false},
		"remote":             {mailer{}, "192.0.2.1", "192.0.2.1", true},
		"name leads here":    {mailer{}, "mail.example.com", "127.0.0.1", true},
		"log-in":             {mailer{Email: conf.Email{Username: "u"}}, "localhost", "127.0.0.1", true},
		"settings":           {mailer{Email: conf.Email{TLS: new(conf.ReceiverTLS)}}, "localhost", "127.0.0.1", true},
		"TLS from the start": {mailer{implicitTLS: true}, "localhost", "127.0.0.1", true},
	} {
		config, err := c.m.tlsConfig(c.host, &net.TCPAddr{IP: net.ParseIP(c.address)})
		if err != nil || config.InsecureSkipVerify == c.verified {
			t.Errorf("%s: %v, want verified: %t", name, err, c.verified)
		}
	}
}

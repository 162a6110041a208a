package alert

import (
	"testing"

	"sluice/conf"
)

// TestReceiversKeepTheirKeys has the keys that released versions wrote into the replicated state. With another
// key, a receiver would be notified of every open alert again after an upgrade.
func TestReceiversKeepTheirKeys(t *testing.T) {
	list := Receivers(&conf.Alerts{
		Webhooks:      []conf.Webhook{{URL: "https://hooks.example.com/T0/secret"}},
		Alertmanagers: []conf.Alertmanager{{URL: "http://alertmanager.example.com:9093/", Name: "am"}},
		Email: []conf.Email{
			{SMTP: "smtp://mail.example.com", To: []string{"ops@example.com", "Jo <jo@example.com>"}},
			{SMTP: "smtps://mail.example.com", To: []string{"ops@example.com"}},
		},
	})
	want := [][2]string{ // name, and sha256sum of the address
		{"webhook-1", "f4df20849ad23816"}, // the URL
		{"am", "fdea172ecd7760f8"},        // likewise
		{"email-1", "84873e729a020001"},   // mail.example.com:587 ops@example.com Jo <jo@example.com>
		{"email-2", "604046bb97ec68a4"},   // mail.example.com:465 ops@example.com
	}
	if len(list) != len(want) {
		t.Fatalf("%d receivers, want %d", len(list), len(want))
	}
	for i, r := range list {
		if r.Name != want[i][0] || r.key != want[i][1] {
			t.Errorf("%s has the key %s, want %s with %s", r.Name, r.key, want[i][0], want[i][1])
		}
	}
}

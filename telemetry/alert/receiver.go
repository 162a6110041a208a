package alert

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"time"

	"sluice/conf"
)

// Receiver gets notifications about alerts.
type Receiver struct {
	Name string

	key             string // its key in the replicated state, made from its address
	minSeverity     int    // rank of the lowest severity that it gets
	timeout         time.Duration
	expiresSilently bool // it regards an alert without repetitions as resolved, and has silences of its own
	single          bool // each notification has one alert
	send            func(context.Context, *Notification) error
}

// rank returns the position of a severity among all, lowest first.
func rank(severity string) int { return slices.Index(conf.AlertSeverities, severity) }

// Receivers returns the receivers of a, which has been validated.
func Receivers(a *conf.Alerts) (list []*Receiver) {
	for i, w := range a.Webhooks {
		w.Name = conf.ReceiverName("webhook", i, w.Name)
		list = append(list, newWebhook(w))
	}
	for i, m := range a.Alertmanagers {
		m.Name = conf.ReceiverName("alertmanager", i, m.Name)
		list = append(list, newAlertmanager(m))
	}
	for i, m := range a.Email {
		m.Name = conf.ReceiverName("email", i, m.Name)
		list = append(list, newEmail(m))
	}
	return list
}

// newReceiver returns a receiver. Its key is a hash of address, which must stay the same: with another key, the
// receiver is notified of everything again.
func newReceiver(
	name, severity string, timeout conf.Duration, address string, send func(context.Context, *Notification) error,
) *Receiver {
	h := sha256.Sum256([]byte(address))
	return &Receiver{
		Name: name, key: hex.EncodeToString(h[:8]), minSeverity: max(rank(severity), 0),
		timeout: timeout.Std(), send: send,
	}
}

// repeat returns how often the receiver is notified again of an alert that still fires.
func (r *Receiver) repeat(c *Config) time.Duration {
	if r.expiresSilently {
		return min(alertmanagerRepeat, c.Repeat)
	}
	return c.Repeat
}

// partialError is the error of a notification that reached some recipients and cannot reach the others.
type partialError struct{ error }

// messageID returns the id of a notification. Each try to deliver it has the same id, a repetition has
// another.
func (r *Receiver) messageID(changes []change) string {
	parts := make([]string, len(changes))
	for i, c := range changes {
		parts[i] = fmt.Sprintf("%s %s %s", c.alert.ID, c.alert.State, c.since.UTC().Format(time.RFC3339Nano))
	}
	slices.Sort(parts)
	h := sha256.Sum256([]byte(r.key + "\x00" + strings.Join(parts, "\x00")))
	return "msg_" + hex.EncodeToString(h[:12])
}

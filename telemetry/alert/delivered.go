package alert

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"sluice/internal/humanize"
)

// ReceiverStatus is a receiver with its last notification of each rule.
type ReceiverStatus struct {
	Name       string      `json:"name"`
	Deliveries []Delivered `json:"deliveries"` // within a day, the newest first
}

// Delivered is the last notification of a receiver about a rule, delivered or not.
type Delivered struct {
	Rule    string    `json:"rule"`
	Time    time.Time `json:"time"`
	Summary string    `json:"summary"`
	Error   string    `json:"error,omitempty"` // why it was not delivered
}

// The results are in the replicated state, because another node may send the next notification.
const (
	deliveredKind    = "alert-delivered" // key: the receiver's name, "/", the rule's name
	keepDelivered    = 24 * time.Hour
	maxDeliveredText = 200 // bytes of a summary or an error, so that they fit an entry
)

// saveDelivered saves the result of a notification.
func (e *Evaluator) saveDelivered(receiver string, n *Notification, err error) {
	d := Delivered{Time: n.Time, Summary: humanize.Shorten(n.Summary, maxDeliveredText)}
	if err != nil {
		d.Error = humanize.Shorten(err.Error(), maxDeliveredText)
	}
	// It fails, for example, while another process takes over. The notification was sent all the same.
	if err := e.set(deliveredKind, receiver+"/"+n.Rule, d, e.o.Now().Add(keepDelivered)); err != nil {
		e.o.Log.Debug("the result of a notification is not saved", "receiver", receiver, "error", err)
	}
}

// Receivers returns the receivers in force.
func (e *Evaluator) Receivers() []ReceiverStatus {
	list := []ReceiverStatus{}
	all := decode[Delivered](e.o.Replicated.All(deliveredKind))
	for _, r := range e.config.Load().Receivers {
		own := []Delivered{}
		for key, d := range all {
			if rule, ok := strings.CutPrefix(key, r.Name+"/"); ok && !strings.Contains(rule, "/") { // no rule has a slash
				d.Rule = rule
				own = append(own, *d)
			}
		}
		slices.SortFunc(own, func(a, b Delivered) int { return cmp.Or(b.Time.Compare(a.Time), cmp.Compare(a.Rule, b.Rule)) })
		list = append(list, ReceiverStatus{r.Name, own})
	}
	return list
}

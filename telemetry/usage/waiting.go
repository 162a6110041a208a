package usage

import (
	"cmp"
	"errors"
	"strings"
	"time"
)

// Waiting is the usage of a tenant that an export has not sent, for one reason.
type Waiting struct {
	Export  string    `json:"export"`
	Tenant  string    `json:"tenant"`
	Reason  string    `json:"reason"`
	Detail  string    `json:"detail,omitempty"`   // what the receiver has said
	GivenUp bool      `json:"given_up,omitempty"` // it is tried again only when an operator asks for it
	From    time.Time `json:"from"`               // of the first event or request
	To      time.Time `json:"to"`                 // of the last one
	Events  int64     `json:"events"`             // 0: the usage is not in events yet
	Sums
}

// Reasons for which usage waits.
const (
	WaitRound       = "next_round"    // its hour or round has not ended
	WaitSending     = "sending"       // it is due
	WaitReceiver    = "receiver"      // the receiver fails
	WaitBillingID   = "no_billing_id" // the receiver does not know the tenant by its own id
	WaitRefused     = "refused"       // the receiver has refused it
	WaitUnconfirmed = "unconfirmed"   // the receiver may have it, and would no longer recognize it
	WaitRemoved     = "removed"       // no node has the export any more
)

// WaitText returns the reason as the end of a sentence.
func WaitText(reason string) string {
	switch reason {
	case WaitReceiver:
		return "its receiver fails"
	case WaitBillingID:
		return "tenants have no billing id"
	case WaitRefused:
		return "its receiver rejects them"
	case WaitUnconfirmed:
		return "its receiver has not confirmed them, and would take them twice"
	case WaitRemoved:
		return "no node has this export any more"
	}
	return reason
}

// AmountsText returns the cost, the credits and the overage in a line.
func (s *Sums) AmountsText() string {
	var parts []string
	for _, c := range s.Cost {
		parts = append(parts, c.amount.String()+" "+cmp.Or(c.unit, PlainUnit))
	}
	for _, c := range s.Credits {
		parts = append(parts, c.amount.String()+" credits of "+c.unit)
	}
	for _, c := range s.Overage {
		parts = append(parts, c.amount.String()+" overage of "+c.unit)
	}
	return strings.Join(parts, ", ")
}

// SendRequest asks the exports to send now.
type SendRequest struct {
	Tenant      string `json:"tenant,omitempty"`      // only its events are tried again, and listed; "": those of all
	Unconfirmed bool   `json:"unconfirmed,omitempty"` // also those that wait as WaitUnconfirmed
}

// SendResult says what the exports have not sent when they were asked to.
type SendResult struct {
	Waiting []Waiting `json:"waiting"`
	Missing []string  `json:"missing"` // nodes whose latest counts were not in the database
}

// ErrNoExport is the error for a [SendRequest] to a node without exports.
var ErrNoExport = errors.New("usage: there is no export")

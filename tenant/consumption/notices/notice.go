package notices

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"math"
	"strings"
	"time"

	"sluice/conf"
)

// The types of notices.
const (
	limitType = "limit.threshold"
	keyType   = "key.expiring"
)

// grace is how long a notice is still sent after its period has ended, or its key has expired.
const grace = 24 * time.Hour

// Limit is the use of a tenant's limit of a day or longer.
type Limit struct {
	Tenant  string    `json:"tenant"`
	Name    string    `json:"limit"`
	Reserve string    `json:"reserve,omitempty"` // credits or overage; "": it is a limit
	Credit  string    `json:"credit,omitempty"`
	Unit    string    `json:"unit"`
	Size    float64   `json:"size"`
	Used    float64   `json:"used"`
	Ends    time.Time `json:"ends_at,omitzero"` // of its period, or of the credit; zero: the window slides

	Window time.Duration `json:"-"`
}

// key is an API key that expires.
type key struct {
	Tenant  string    `json:"tenant"`
	ID      string    `json:"key"`
	Name    string    `json:"name"`
	Expires time.Time `json:"expires_at"`

	created time.Time
}

// notice is the body of a request, in the form that Standard Webhooks recommends.
type notice struct {
	Type      string    `json:"type"`
	Timestamp time.Time `json:"timestamp"`
	Data      any       `json:"data"`
	Test      bool      `json:"test,omitempty"` // it is a sample

	id      string
	expires time.Time // until then, it is not raised again
	sliding bool      // it may be raised again later, as another notice with the same id
}

// idOf returns an id that depends only on the parts.
func idOf(parts ...any) string {
	var text strings.Builder
	for _, part := range parts {
		fmt.Fprintf(&text, "%q", fmt.Sprint(part))
	}
	sum := sha256.Sum256([]byte(text.String()))
	return hex.EncodeToString(sum[:16])
}

// noticesOf returns a notice for each threshold that the use has reached. A limit of another size has new ones, so that
// a customer who has bought more is warned again.
func (l Limit) noticesOf(thresholds []conf.Percent, now time.Time) (list []notice) {
	const rounding = 1e-12 // 0.8 × 3 is above 2.4 in binary
	for _, share := range thresholds {
		if l.Size <= 0 || l.Used/l.Size+rounding < float64(share) {
			continue
		}
		percent := math.Round(float64(share)*1e6) / 1e4
		n := notice{
			Type: limitType, Timestamp: now,
			Data: struct {
				Limit
				Percent float64 `json:"percent"`
			}{l, percent},
			id:      idOf(limitType, l.Tenant, l.Name, l.Credit, l.Unit, l.Size, l.Ends.Unix(), percent),
			expires: l.Ends.Add(grace),
			sliding: l.Ends.IsZero(),
		}
		if n.sliding {
			n.expires = now.Add(l.Window)
		}
		list = append(list, n)
	}
	return list
}

// sample returns a notice about a tenant that does not exist, by which an operator tries the receiver.
func sample(now time.Time) notice {
	_, ends := conf.CalendarMonth.Bounds(now, time.UTC)
	l := Limit{Tenant: "sluice-test", Name: "monthly", Unit: "requests", Size: 1000, Used: 800, Ends: ends}
	n := l.noticesOf([]conf.Percent{0.8}, now)[0]
	n.Test = true
	n.id = idOf(n.id, now.UnixNano())
	return n
}

// due reports whether the key expires within ahead. A key that was made for a short time is due in its second half.
// One that expired while no node ran is still due.
func (k key) due(ahead time.Duration, now time.Time) bool {
	ahead = min(ahead, k.Expires.Sub(k.created)/2)
	left := k.Expires.Sub(now)
	return ahead > 0 && -grace < left && left <= ahead
}

func (k key) notice(now time.Time) notice {
	return notice{
		Type: keyType, Timestamp: now, Data: k,
		id:      idOf(keyType, k.ID, k.Expires.Unix()),
		expires: k.Expires.Add(grace),
	}
}

package bans

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync/atomic"
	"time"
	"unicode"
	"unicode/utf8"

	"sluice/internal/must"
)

// Action is what happens to a banned request.
type Action uint8

// The actions, the strictest first.
const (
	Block     Action = iota // 403
	Challenge               // 429 with the time that is left
	Tarpit                  // let through after a delay
	numActions
)

var actionWords = [numActions]string{"block", "challenge", "tarpit"}

func (a Action) String() string { return actionWords[a] }

// ParseAction reads an action's name; "" is block.
func ParseAction(word string) (Action, error) {
	if word == "" {
		return Block, nil
	}
	if i := slices.Index(actionWords[:], word); i >= 0 {
		return Action(i), nil
	}
	return 0, fmt.Errorf("%q is not an action; the actions are %s", word, strings.Join(actionWords[:], ", "))
}

// MarshalText is String, for JSON and YAML.
func (a Action) MarshalText() ([]byte, error) { return []byte(a.String()), nil }

// UnmarshalText is [ParseAction].
func (a *Action) UnmarshalText(text []byte) (err error) {
	*a, err = ParseAction(string(text))
	return err
}

// List tells on which list an entry is.
type List uint8

// The lists. Each has a kind in the replicated state, and a capacity of its own (invariant 4).
const (
	Banned         List = iota // by an operator
	Detected                   // by the detector
	Allowed                    // by an operator
	RecentlyBanned             // targets that the detector banned recently; has no effect on requests
	numLists
	configured // by the configuration; not in the Registry
)

// StoreKind is the kind of the list's entries in the store.
func (l List) StoreKind() string { return [...]string{"ban", "ban-auto", "allow", "strike"}[l] }

// Source returns the author of the list's entries.
func (l List) Source() string {
	return [...]string{"operator", "detector", "operator", "detector", configured: "file"}[l]
}

// StoreKinds returns the kinds of all lists in the store, for its watcher.
func StoreKinds() []string {
	return []string{Banned.StoreKind(), Detected.StoreKind(), Allowed.StoreKind(), RecentlyBanned.StoreKind()}
}

// Entry is a ban or an entry of the allowlist. It is immutable.
type Entry struct {
	Target
	Action  Action    // for a ban
	Reason  string    // never empty
	By      string    // an operator's name, or the component that added it
	Since   time.Time // when it was added, in whole seconds
	Until   time.Time
	Strikes int // how many times in a row the detector has banned the target
	List    List
	// Bans are the targets of the bans with which an entry of the allowlist ends; none: it has its own end.
	Bans []string

	untilNS int64
	hits    *Hits
}

// Hits counts the requests on this node to which an entry applied. All versions of the entry share it.
type Hits struct {
	count        atomic.Uint64
	lastEventSec atomic.Int64 // Unix second of the last security event about the entry
}

// Hit counts a request. It reports whether it is the first of its second, because only that one is logged.
func (e *Entry) Hit(now time.Time) (first bool) {
	if e.hits == nil {
		return true
	}
	e.hits.count.Add(1)
	second := now.Unix()
	last := e.hits.lastEventSec.Load()
	return last != second && e.hits.lastEventSec.CompareAndSwap(last, second)
}

// Count returns to how many requests on this node the entry applied.
func (e *Entry) Count() uint64 {
	if e.hits == nil {
		return 0
	}
	return e.hits.count.Load()
}

// Remaining returns how long the entry still applies.
func (e *Entry) Remaining(now time.Time) time.Duration { return e.Until.Sub(now) }

// endNS returns an end in Unix nanoseconds, which reach to the year 2262.
func endNS(t time.Time) int64 {
	if t.Year() > 2261 {
		return math.MaxInt64
	}
	return t.UnixNano()
}

func (e *Entry) live(nowNS int64) bool { return nowNS < e.untilNS }

// Bounds of an entry's texts, in bytes. Together they must fit into an entry of the store.
const (
	maxReason = 300
	maxBy     = 64
)

// MaxFor is the longest time that an entry may apply.
const MaxFor = 366 * 24 * time.Hour

// BadEntry is the error for an entry that is not valid. Its message is written for the user.
type BadEntry struct{ Message string }

func (e *BadEntry) Error() string { return e.Message }

func bad(format string, args ...any) error { return &BadEntry{fmt.Sprintf(format, args...)} }

// check normalises e, or returns what is wrong with it.
func (e *Entry) check(now time.Time) error {
	t, err := NewTarget(e.Kind, e.Value)
	if err != nil {
		return bad("%s", err)
	}
	e.Target = t
	e.Reason = strings.TrimSpace(e.Reason)
	switch {
	case e.Reason == "":
		return bad("a reason is needed")
	case len(e.Reason) > maxReason:
		return bad("the reason is longer than %d bytes", maxReason)
	case !utf8.ValidString(e.Reason) || strings.ContainsFunc(e.Reason, unicode.IsControl):
		return bad("the reason contains a control character or is not valid UTF-8")
	case e.Until.IsZero():
		return bad("an end is needed")
	case !e.Until.After(now):
		return bad("the end, %s, is in the past", e.Until.UTC().Format(time.RFC3339))
	case e.Until.Sub(now) > MaxFor:
		return bad("the end, %s, is more than %d days away", e.Until.UTC().Format(time.RFC3339), int(MaxFor.Hours()/24))
	case e.Action >= numActions:
		return bad("there is no such action")
	case e.List == Allowed && !slices.Contains([]Kind{Address, Tenant, Subject, Key}, e.Kind) && !e.isMember():
		return bad("%s cannot be exempt from bans: only address, tenant, subject and key can", e.Kind)
	}
	if len(e.By) > maxBy {
		e.By = strings.ToValidUTF8(e.By[:maxBy], "")
	}
	return nil
}

// value is the value of an entry in the store. The target is the key there, and the end is the expiry.
type value struct {
	Action  Action   `json:"a,omitempty"`
	Reason  string   `json:"r"`
	By      string   `json:"b,omitempty"`
	Since   int64    `json:"s"` // Unix seconds
	Strikes int      `json:"n,omitempty"`
	Bans    []string `json:"x,omitempty"`
}

func (e *Entry) encode() []byte {
	return must.PlainJSON(value{e.Action, e.Reason, e.By, e.Since.Unix(), e.Strikes, e.Bans}) // escaped, < has six bytes
}

// StoredEntry is an entry in the form of the replicated state.
type StoredEntry struct {
	Kind, Key string
	Value     []byte
	Expires   time.Time
	Gone      bool // deleted or expired
}

var errStoredEntry = errors.New("bans: the stored entry cannot be read")

// decode reads a stored entry of list l.
func decode(l List, f StoredEntry) (*Entry, error) {
	t, err := parseKey(f.Key)
	if err != nil {
		return nil, err
	}
	var v value
	if err := json.Unmarshal(f.Value, &v); err != nil {
		return nil, fmt.Errorf("%w: %w", errStoredEntry, err)
	}
	if f.Expires.IsZero() || v.Strikes < 0 {
		return nil, errStoredEntry
	}
	return &Entry{
		Target: t, Action: v.Action, Reason: v.Reason, By: v.By, Since: time.Unix(v.Since, 0).UTC(),
		Until: f.Expires.UTC(), Strikes: v.Strikes, Bans: v.Bans, List: l, untilNS: endNS(f.Expires),
	}, nil
}

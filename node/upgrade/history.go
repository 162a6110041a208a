package upgrade

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"time"

	"sluice/internal/atomicfile"
	"sluice/internal/must"
)

// History is the content of upgrade.json in the data directory: requested upgrades and their
// results. sluice reload --upgrade reads it, because a signal has no response. The process that serves writes it.
type History struct {
	// Requested counts the requests over all generations.
	Requested int `json:"requested"`
	// Queued is the reason why a request waits, or empty.
	Queued string `json:"queued,omitempty"`
	// Succeeded and Failed count the attempts, over all generations.
	Succeeded int `json:"succeeded"`
	Failed    int `json:"failed"`
	// Attempts are the last ones, oldest first.
	Attempts []Attempt `json:"attempts"`
}

// Attempt is one upgrade.
type Attempt struct {
	Covers      int       `json:"covers"` // serves the requests up to this number
	OK          bool      `json:"ok"`
	Reason      string    `json:"reason,omitempty"` // why it failed
	From        int       `json:"from"`             // process ids
	To          int       `json:"to,omitempty"`
	FromVersion string    `json:"from_version"`
	ToVersion   string    `json:"to_version,omitempty"`
	Generation  int       `json:"generation,omitempty"` // of the new process
	Began       time.Time `json:"began"`
	TookMS      int64     `json:"took_ms"` // until the new process was ready
}

// maxAttempts is the largest number of Attempts.
const maxAttempts = 20

func (h *History) add(a Attempt) {
	if a.OK {
		h.Succeeded++
	} else {
		h.Failed++
	}
	h.Attempts = append(slices.Clone(h.Attempts[max(0, len(h.Attempts)+1-maxAttempts):]), a)
}

// waiting reports whether there is a request that no attempt has served.
func (h *History) waiting() bool {
	_, ok := h.attemptFor(h.Requested)
	return h.Requested > 0 && !ok
}

// attemptFor returns the attempt that served request n.
func (h *History) attemptFor(n int) (Attempt, bool) {
	for _, a := range h.Attempts {
		if a.Covers >= n {
			return a, true
		}
	}
	return Attempt{}, false
}

func historyFile(dataDir string) string { return filepath.Join(dataDir, "upgrade.json") }

// readHistory returns an empty history when there is no file.
func readHistory(path string) (h History, err error) {
	text, err := os.ReadFile(path)
	if os.IsNotExist(err) {
		return h, nil
	}
	if err == nil {
		err = json.Unmarshal(text, &h)
	}
	return h, err
}

// write writes the history. On a full disk it removes old attempts until the file fits, because somebody
// may be waiting for the last one.
func (h *History) write(path string) error {
	for {
		text := must.Get(json.MarshalIndent(h, "", "  "))
		err := atomicfile.WriteOrOverwrite(path, append(text, '\n'), 0o644)
		if !atomicfile.IsFull(err) || len(h.Attempts) < 2 {
			return err
		}
		h.Attempts = h.Attempts[len(h.Attempts)/2:]
	}
}

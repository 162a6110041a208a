package auth

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"sluice/internal/must"
)

// handoverVersion is the version of the format. A successor ignores versions that it does not know.
const handoverVersion = 1

// maxHandover is the largest size that Import accepts, in bytes.
const maxHandover = 16 << 20

// keySetRecord is a fetched key set, with the time of the fetch.
type keySetRecord struct {
	URL     string        `json:"url"`
	Issuer  string        `json:"issuer,omitempty"` // one of those that use the URL
	Fetched time.Time     `json:"fetched"`
	MaxAge  time.Duration `json:"max_age"` // nanoseconds
	Body    []byte        `json:"body"`
}

type handover struct {
	Version int            `json:"version"`
	Format  int            `json:"format"` // the same number, under its name in the data directory
	KeySets []keySetRecord `json:"key_sets"`
}

// Export returns the keys of every set in use for a successor process, which can then verify its first token
// without asking an issuer. The keys are public, but whoever can change them on the way can forge tokens. So
// the channel must be private.
func (ks *KeyStore) Export() []byte {
	h := handover{Version: handoverVersion, Format: handoverVersion}
	for _, s := range *ks.live.Load() {
		s.mu.Lock()
		if s.used && s.record.Body != nil {
			issuer, _ := ks.lastIssuer.Load(s.url)
			s.record.Issuer, _ = issuer.(string)
			h.KeySets = append(h.KeySets, s.record)
		}
		s.mu.Unlock()
	}
	return must.JSON(h)
}

// Import reads what a predecessor exported. It must be called before the first Use, which takes the key sets
// that it names. Their refresh schedule continues. After an error nothing is imported, which is harmless: the
// keys are then fetched.
func (ks *KeyStore) Import(data []byte) error {
	records, err := ks.parseExport(data)
	ks.mu.Lock()
	defer ks.mu.Unlock()
	for _, record := range records {
		ks.imported[record.URL] = record
	}
	return err
}

// parseExport returns all key sets of an export, or none.
func (ks *KeyStore) parseExport(data []byte) ([]keySetRecord, error) {
	if len(data) > maxHandover {
		return nil, errors.New("auth: import keys: too large")
	}
	var h handover
	if err := json.Unmarshal(data, &h); err != nil {
		return nil, fmt.Errorf("auth: import keys: %w", err)
	}
	if h.Version != handoverVersion {
		return nil, fmt.Errorf("auth: import keys: version %d is not known", h.Version)
	}
	now := ks.opts.Now()
	for _, record := range h.KeySets {
		if _, err := parseKeySet(record.Body); err != nil {
			return nil, fmt.Errorf("auth: import keys of %q: %w", record.URL, err)
		}
		if record.Fetched.After(now) || record.MaxAge < 0 {
			return nil, fmt.Errorf("auth: import keys of %q: from the future", record.URL)
		}
	}
	return h.KeySets, nil
}

// adopt initialises a new source, which no other goroutine uses yet, with imported keys.
func (s *keySource) adopt(record keySetRecord) {
	set, err := parseKeySet(record.Body)
	if err != nil {
		return // Import has already checked it
	}
	s.record = record
	s.install(set)
	s.store.unsaved.Send()
	close(s.tried)
	s.due = record.Fetched.Add(s.interval(record.MaxAge))
}

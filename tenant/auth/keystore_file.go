package auth

import (
	"cmp"
	"context"
	"errors"
	"os"
	"time"

	"sluice/internal/atomicfile"
	"sluice/internal/must"
	"sluice/internal/wait"
	"sluice/telemetry"
)

// maxSavedAge is how long after its fetch a start uses a saved key set. The issuer may have withdrawn a key since.
const maxSavedAge = 24 * time.Hour

// Save keeps [KeyStoreOptions].File up to date until ctx ends. Call it after AwaitKeys, when no set is still to come.
func (ks *KeyStore) Save(ctx context.Context) {
	for wait.For(ctx, ks.unsaved) == nil || len(ks.unsaved) > 0 {
		if err := atomicfile.Write(ks.opts.File, ks.Export(), 0o600); err != nil {
			err = errors.Join(err, os.Remove(ks.opts.File)) // it may have a key that was withdrawn since
			ks.opts.Logger.Warn("key sets cannot be saved for a start without their issuers", telemetry.KeyError, err)
		}
		_ = wait.Sleep(ctx, time.Second) // so that many issuers share a write; the loop checks ctx
	}
}

// loadSaved reads the file for recall.
func (ks *KeyStore) loadSaved() {
	data, err := os.ReadFile(ks.opts.File)
	records, damaged := ks.parseExport(data)
	if err = cmp.Or(err, damaged); err != nil && !errors.Is(err, os.ErrNotExist) {
		ks.opts.Logger.Warn("the saved key sets cannot be read", telemetry.KeyFile, ks.opts.File, telemetry.KeyError, err)
	}
	for _, record := range records {
		ks.saved.Store(record.URL, record)
	}
}

// recall uses the saved key set, if the issuer has sent none to this process.
func (s *keySource) recall() {
	s.mu.Lock()
	defer s.mu.Unlock()
	saved, ok := s.store.saved.LoadAndDelete(s.url)
	if !ok || s.set.Load() != nil || s.isFile() {
		return
	}
	record := saved.(keySetRecord)
	log := s.store.opts.Logger.With(telemetry.KeyAddress, s.name, "fetched", record.Fetched)
	_, sameIssuer := s.store.issuers.Load([2]string{s.url, record.Issuer})
	if !sameIssuer || s.store.opts.Now().Sub(record.Fetched) > maxSavedAge {
		log.Warn("the saved key set is not used: it is too old, or belongs to another issuer")
		return
	}
	log.Warn("the saved key set is used until its issuer responds")
	s.record = record
	s.install(must.Get(parseKeySet(record.Body))) // parseExport has checked it
}

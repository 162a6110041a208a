package store

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"testing"

	"sluice/internal/must"
)

func TestBooksHaveTheChangesSinceTheLedgerWasWritten(t *testing.T) {
	onEachDatabase(t, func(t *testing.T, another func() *Store) {
		ctx, own := t.Context(), open(t, Options{URL: "sqlite://" + filepath.Join(t.TempDir(), "own.db")})
		change := func(s *Store, body string) {
			must.Get(s.Put(ctx, by, AnyRevision, KindAccount, "acme", json.RawMessage(body)))
		}
		appendEntry := func(s *Store, has int) error {
			entries := []json.RawMessage{must.JSON(has)}
			return s.Change(ctx, by, func(tx *Tx) error { return tx.AppendLedger("acme", has, entries) })
		}
		change(own, `{"n":1}`)
		must.Do(appendEntry(own, 0))
		s := another()
		for range 2 {
			must.Get(own.CopyTo(ctx, s))
		}
		must.Do(appendEntry(s, 1))
		change(s, `{"n":2}`)
		b := must.Get(s.Books(ctx, "acme"))
		got := fmt.Sprintf("%s %s %d", b.Account.Body, b.Ledger, len(b.Changes))
		if want := `{"n":2} [0 1] 1`; got != want {
			t.Errorf("account, ledger and changes: %s, want %s", got, want)
		}
		if appendEntry(s, 1) == nil {
			t.Error("an entry was overwritten")
		}
	})
}

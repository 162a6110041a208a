package policies

import (
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"sluice/cluster/replicated"
	"sluice/waf/bans"
)

func TestAFullListOfBansSaysWhatToDo(t *testing.T) {
	store, err := replicated.Open(replicated.Options{MaxPerKind: 1})
	if err != nil {
		t.Fatal(err)
	}
	registry := NewBanRegistry(store, slog.New(slog.DiscardHandler))
	ban := func(address string) error {
		target, err := bans.ParseTarget(address)
		if err != nil {
			t.Fatal(err)
		}
		_, err = registry.Add(bans.Entry{List: bans.Banned, Target: target, Reason: "a test", Until: time.Now().Add(time.Hour)})
		return err
	}
	if err := ban("203.0.113.1"); err != nil {
		t.Fatal(err)
	}
	if err := ban("203.0.113.2"); !errors.Is(err, bans.ErrFull) || !strings.Contains(err.Error(), "sluice ban address-list") {
		t.Errorf("%v, want a full list and the way out", err)
	}
}

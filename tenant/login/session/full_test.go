package session

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"sluice/internal/testkit/long"
)

// TestAFullStore measures [MaxSessions] sessions with 2,000 bytes of tokens each.
func TestAFullStore(t *testing.T) {
	long.Only(t, "large")
	heap := func() uint64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return m.HeapAlloc
	}
	o, before := Options{Path: filepath.Join(t.TempDir(), "sessions.log")}, heap()
	s, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	var cookie string
	tokens := strings.Repeat("x", 2000)
	for i := range MaxSessions {
		_, cookie = begin(t, s, fmt.Sprint("auth0|", i), tokens)
	}
	size := (heap() - before) / MaxSessions
	if s.Full() == nil {
		t.Error("the full store reports nothing")
	}
	until := time.Now().Add(time.Hour)
	if _, _, err := s.Begin(t.Context(), Record{App: "shop", Until: until}, ""); !errors.Is(err, ErrFull) {
		t.Errorf("one user more: %v", err)
	}
	if _, _, err := s.Begin(t.Context(), Record{App: Operators, Until: until}, ""); err != nil {
		t.Errorf("an operator: %v", err)
	}
	s.Stop(t.Context())
	began := time.Now()
	if s, err = New(o); err != nil {
		t.Fatal(err)
	}
	defer s.Stop(t.Context())
	want(t, s, cookie, tokens)
	file, _ := os.Stat(o.Path)
	t.Logf("a session has %d bytes in memory and %d in the file; reading all takes %v",
		size, file.Size()/MaxSessions, time.Since(began))
}

package export

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestASpillAdoptsAndWritesTheReleasedFormat(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		root := t.TempDir()
		now := time.Now().UnixMilli()
		err := errors.Join(
			os.Mkdir(filepath.Join(root, "1000-1"), 0o700),
			os.WriteFile(filepath.Join(root, "1000-1", "lock"), nil, 0o600),
			os.WriteFile(filepath.Join(root, "1000-1", "9.lines"), []byte("a\nb\n"), 0o600),
			os.WriteFile(filepath.Join(root, "1000-1", "10.lines"), []byte("c\n"), 0o600),
		)
		if err != nil {
			t.Fatal(err)
		}
		s, err := openSpill(root, 1<<20)
		if err != nil {
			t.Fatal(err)
		}
		_, delivered, err := s.head(len("a\n"))
		if err != nil {
			t.Fatal(err)
		}
		delivered()
		if err := errors.Join(s.append([]byte("d\n")), s.close()); err != nil {
			t.Fatal(err)
		}

		own := filepath.Join(root, fmt.Sprintf("%d-%d", now, os.Getpid()))
		dirs, err := filepath.Glob(filepath.Join(root, "*"))
		if want := []string{own}; err != nil || !slices.Equal(dirs, want) {
			t.Errorf("the directories are %q, %v; want %q", dirs, err, want)
		}
		for name, want := range map[string]string{"lock": "", "1.lines": "b\n", "2.lines": "c\n", "3.lines": "d\n"} {
			if got, err := os.ReadFile(filepath.Join(own, name)); err != nil || string(got) != want {
				t.Errorf("%s has %q, %v; want %q", name, got, err, want)
			}
		}
	})
}

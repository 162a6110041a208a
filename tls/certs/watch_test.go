package certs

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"sluice/conf"
	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
)

// followed runs s, and returns a function that waits until s serves a certificate.
func followed(t *testing.T, s *Store) (serves func(name string, want int64)) {
	t.Helper()
	checked := make(chan struct{}, 1)
	s.afterCheck = func() {
		select {
		case checked <- struct{}{}:
		default:
		}
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- s.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Errorf("Run: %v", err)
		}
	})
	<-checked // the first check
	return func(name string, want int64) {
		t.Helper()
		timeout := time.After(testkit.Timeout)
		for serialOf(t, s, hello(name)) != want {
			select {
			case <-checked:
			case <-timeout:
				t.Fatalf("%s: still serves %d, want %d", name, serialOf(t, s, hello(name)), want)
			}
		}
	}
}

func TestFilesThatAreWrittenOver(t *testing.T) {
	long.Test(t)
	dir := t.TempDir()
	serves := followed(t, open(t, put(t, dir, "a", issue("ecdsa", time.Hour, "a.example"))))
	next := issue("ecdsa", time.Hour, "a.example")
	put(t, dir, "a", next)
	serves("a.example", next.serial)
}

func TestFilesThatAreRenamedOver(t *testing.T) {
	long.Test(t)
	dir := t.TempDir()
	files := put(t, dir, "a", issue("ecdsa", time.Hour, "a.example"))
	serves := followed(t, open(t, files))
	for range 2 { // also after the first file has been removed
		next := issue("ecdsa", time.Hour, "a.example")
		temp := put(t, dir, "new", next)
		for from, to := range map[string]string{temp.Cert: files.Cert, temp.Key: files.Key} {
			if err := os.Rename(from, to); err != nil {
				t.Fatal(err)
			}
		}
		serves("a.example", next.serial)
	}
}

func symlink(t *testing.T, target, link string) {
	t.Helper()
	temp := link + ".tmp"
	if err := os.Symlink(target, temp); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(temp, link); err != nil {
		t.Fatal(err)
	}
}

// A Kubernetes secret is a directory of links through ..data, and only ..data is replaced.
func TestKubernetesSecrets(t *testing.T) {
	long.Test(t)
	dir := t.TempDir()
	version := func(name string) issued {
		i := issue("ecdsa", time.Hour, "a.example")
		if err := os.Mkdir(filepath.Join(dir, name), 0o700); err != nil {
			t.Fatal(err)
		}
		write(t, filepath.Join(dir, name, "tls.crt"), i.cert)
		write(t, filepath.Join(dir, name, "tls.key"), i.key)
		symlink(t, name, filepath.Join(dir, "..data"))
		return i
	}
	version("..2026_11_23_1")
	files := conf.Certificate{Cert: filepath.Join(dir, "tls.crt"), Key: filepath.Join(dir, "tls.key")}
	symlink(t, "..data/tls.crt", files.Cert)
	symlink(t, "..data/tls.key", files.Key)

	serves := followed(t, open(t, files))
	for n := range 2 {
		old, _ := os.Readlink(filepath.Join(dir, "..data"))
		next := version("..2026_11_23_" + string(rune('2'+n)))
		if err := os.RemoveAll(filepath.Join(dir, old)); err != nil {
			t.Fatal(err)
		}
		serves("a.example", next.serial)
	}
}

// A link further up is replaced, so the directory of the files does not change.
func TestALinkFurtherUp(t *testing.T) {
	dir := t.TempDir()
	for _, v := range []string{"v1", "v2"} {
		if err := os.Mkdir(filepath.Join(dir, v), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	put(t, filepath.Join(dir, "v1"), "a", issue("ecdsa", time.Hour, "a.example"))
	next := issue("ecdsa", time.Hour, "a.example")
	put(t, filepath.Join(dir, "v2"), "a", next)
	current := filepath.Join(dir, "current")
	symlink(t, "v1", current)
	s, err := Open([]conf.Certificate{{Cert: filepath.Join(current, "a.pem"), Key: filepath.Join(current, "a-key.pem")}}, Options{Poll: 50 * time.Millisecond})
	if err != nil {
		t.Fatal(err)
	}
	serves := followed(t, s)
	symlink(t, "v2", current)
	serves("a.example", next.serial)
}

// Its files do not change when it becomes valid.
func TestACertificateThatIsNotValidYetIsServedLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		now := issue("ecdsa", time.Hour, "a.example")
		s := open(t, put(t, dir, "a", now))
		later := issueFrom(time.Now().Add(10*time.Second), "ecdsa", time.Hour, "a.example")
		put(t, dir, "a", later)
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error, 1)
		go func() { done <- s.Run(ctx) }()
		for _, c := range []struct {
			after time.Duration
			want  int64
		}{{5 * time.Second, now.serial}, {recheckAfter + time.Second, later.serial}} {
			synctest.Sleep(c.after)
			if got := serialOf(t, s, hello("a.example")); got != c.want {
				t.Errorf("after %v more: serves %d, want %d", c.after, got, c.want)
			}
		}
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
}

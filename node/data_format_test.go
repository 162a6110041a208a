package node

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestNewerDataIsRefusedByNameAndKept raises the format of one file after another in a data folder of a
// released version.
func TestNewerDataIsRefusedByNameAndKept(t *testing.T) {
	released := os.DirFS("../test/testdata/released/056493c/data")
	for _, c := range []struct{ name, file, is, becomes string }{
		{"as released", "facts.snap", "slcfact1", "slcfact1"},
		{"as released, with a clock that looks like a digit", "facts.snap", "slcfact1\x00", "slcfact17"},
		{"facts", "facts.snap", "slcfact1", "slcfact2"},
		{"leases", "limits/00000002.lease", "sluice lease 1\n", "sluice lease 12\n"},
		{"policies", "policies.json", `{"objects":6}`, `{"objects":6,"format":2}`},
		{"revision", "limits-revision.json", "{", `{"format": 2, `},
		{"upgrades", "upgrade.json", `"attempts": null`, `"attempts": null, "format": 2`},
		{"key sets", "key-sets.json", "", `{"version":2,"format":2,"key_sets":[]}`},
		{"key sets as released", "key-sets.json", "", `{"version":1,"format":1,"key_sets":[]}`},
		{"peers", "peers.json", "", `{"format":2,"peers":[]}`},
		{"peers as released", "peers.json", "", `[{"name":"gw-2","address":"192.0.2.2:7946"}]`},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "data [1]")
			if err := os.CopyFS(dir, released); err != nil {
				t.Fatal(err)
			}
			path := filepath.Join(dir, c.file)
			text, _ := os.ReadFile(path) // the released folder has no peers
			newer := bytes.Replace(text, []byte(c.is), []byte(c.becomes), 1)
			if err := os.WriteFile(path, newer, 0o600); err != nil {
				t.Fatal(err)
			}
			err := openDataDir(dir, slog.New(slog.DiscardHandler))
			if strings.Contains(c.name, "released") {
				if err != nil {
					t.Errorf("refused: %v", err)
				}
				return
			}
			if err == nil || !strings.Contains(err.Error(), path) || strings.Contains(err.Error(), "format 1)") {
				t.Errorf("got %v, want an error that names only %s", err, path)
			}
			if now, err := os.ReadFile(path); err != nil || !bytes.Equal(now, newer) {
				t.Errorf("the file was changed: %q, %v", now, err)
			}
		})
	}
}

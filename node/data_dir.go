package node

import (
	"crypto/rand"
	"fmt"
	"log/slog"
	"os"

	"sluice/conf"
	"sluice/internal/atomicfile"
	"sluice/node/admin"
)

// openDataDir creates the data directory, readable only by its owner. An existing directory keeps its mode,
// which an operator may have chosen.
func openDataDir(dir string, log *slog.Logger) error {
	if err := checkDataFormats(dir); err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("make data directory: %w", err)
	}
	findTempDir(dir)
	if info, err := os.Stat(dir); err == nil && info.Mode().Perm()&0o007 != 0 {
		log.Warn("all users of this machine can read the data directory; chmod o-rwx prevents it", "dir", dir,
			"mode", info.Mode().Perm().String())
	}
	return nil
}

// findTempDir chooses a directory for temporary files when the default one is not writable, as in a
// container that has only the binary. The firewall's engine does not start without one.
func findTempDir(dataDir string) {
	for _, dir := range []string{os.TempDir(), dataDir, "/dev/shm"} {
		if f, err := os.CreateTemp(dir, "sluice-*"); err == nil {
			_, _ = f.Close(), os.Remove(f.Name())
			_ = os.Setenv("TMPDIR", dir)
			return
		}
	}
}

// operatorToken returns the operator's token. It creates one at the first start, unless it is configured.
func operatorToken(doc *conf.Document) (conf.Secret, error) {
	if token, err := admin.ReadToken(doc); err != nil || token != "" {
		return token, err
	}
	token := rand.Text() + rand.Text()
	if err := atomicfile.WriteSynced(admin.TokenFile(doc), []byte(token+"\n"), 0o600); err != nil {
		return "", fmt.Errorf("keep operator token: %w", err)
	}
	return conf.Secret(token), nil
}

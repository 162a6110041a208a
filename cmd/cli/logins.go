package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"sluice/internal/atomicfile"
	"sluice/internal/must"
	"sluice/internal/textfile"
)

// logins is the file in which sluice auth login keeps its tokens.
type logins struct {
	Latest   string                `json:"latest,omitempty"` // one of Gateways
	Gateways map[string]savedLogin `json:"gateways"`         // by the base URL of the admin listener
}

type savedLogin struct {
	Token string `json:"token"`
	CA    string `json:"ca,omitempty"` // path of a PEM file
}

func loginsFile() (string, error) {
	folder, err := os.UserConfigDir()
	return filepath.Join(folder, "sluice", "logins.json"), err
}

// readLogins returns none for a user without a home of their own, such as that of a service.
func readLogins() (logins, error) {
	var l logins
	path, err := loginsFile()
	if err != nil {
		return l, nil // see above
	}
	text, err := textfile.Read(path)
	switch {
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, fs.ErrPermission), errors.Is(err, syscall.ENOTDIR):
		// sudo may keep the home of another user, and that of a service may be /dev/null.
	case err != nil && !errors.As(err, new(*textfile.EncodingError)):
		return l, fmt.Errorf("read the tokens of sluice auth login: %w", err)
	case err != nil || json.Unmarshal(text, &l) != nil:
		return l, fmt.Errorf("%s is damaged; delete it, and run sluice auth login again", path)
	}
	return l, nil
}

// changeLogins rewrites the file, which only its owner can read.
func changeLogins(change func(*logins)) error {
	path, err := loginsFile()
	if err != nil {
		return fmt.Errorf("find a folder for the token: %w", err)
	}
	l, err := readLogins()
	if err != nil {
		return err
	}
	if l.Gateways == nil {
		l.Gateways = map[string]savedLogin{}
	}
	change(&l)
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	return atomicfile.Write(path, append(must.Get(json.MarshalIndent(l, "", "  ")), '\n'), 0o600)
}

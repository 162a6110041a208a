package admin

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"sluice/conf"
	"sluice/internal/textfile"
)

// ReadToken returns the operator's token: the configured one, or the one that the gateway has created. It
// returns "" when there is none yet.
func ReadToken(doc *conf.Document) (conf.Secret, error) {
	if doc.Admin.Token != "" {
		return doc.Admin.Token, nil
	}
	token, err := textfile.Value(TokenFile(doc))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", fmt.Errorf("read operator token: %w", err)
	}
	if len(token) < minToken {
		return "", nil
	}
	return conf.Secret(token), nil
}

// minToken is the length of the shortest token that is used. A shorter one is left from an interrupted write.
const minToken = 20

// TokenFile returns the path of the file in which the gateway keeps the token that it has created.
func TokenFile(doc *conf.Document) string { return filepath.Join(doc.Node.DataDir, "admin.token") }

package draft

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"

	"sluice/internal/textfile"
)

// maxBytes limits the size of a file that is read.
const maxBytes = 16 << 20

// ReadText returns the content of a file as UTF-8 without a byte order mark and with plain ends of lines. Files come as
// people save them: Windows writes UTF-16, and old editors Windows-1252.
func ReadText(file string) ([]byte, error) {
	text, err := textfile.ReadUpTo(file, maxBytes)
	if err != nil || utf8.Valid(text) {
		return text, err
	}
	return charmap.Windows1252.NewDecoder().Bytes(text)
}

// IsFolder reports whether path names a folder.
func IsFolder(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// EachFile calls read for the files below a folder whose names have one of the endings. It leaves out hidden folders,
// such as .git, and the second copy that Kubernetes has of each file.
func EachFile(folder string, endings []string, read func(file string) error) error {
	return filepath.WalkDir(folder, func(file string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && strings.HasPrefix(entry.Name(), ".") && file != folder:
			return fs.SkipDir
		case entry.IsDir() || !slices.Contains(endings, filepath.Ext(file)):
			return nil
		}
		return read(file)
	})
}

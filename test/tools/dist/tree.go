package main

import (
	"archive/tar"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/klauspost/compress/gzip"
)

// file is a regular file or a directory.
type file struct {
	name string // relative to the root of the tree
	mode fs.FileMode
	body []byte
}

// config says whether the file is one that users change, which packages must keep.
func (f *file) config() bool { return strings.HasPrefix(f.name, "etc/") && !f.mode.IsDir() }

// readTree returns the content of a directory in lexical order, parents first.
func readTree(root string) (tree []file, err error) {
	err = filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || path == root {
			return err
		}
		info, err := entry.Info()
		if err != nil {
			return err
		}
		name, err := filepath.Rel(root, path)
		if err != nil {
			return err
		}
		f := file{name: name, mode: info.Mode()}
		switch {
		case f.mode.IsRegular():
			f.body, err = os.ReadFile(path)
		case !f.mode.IsDir():
			err = fmt.Errorf("%s is neither a file nor a directory", path)
		}
		tree = append(tree, f)
		return err
	})
	return tree, err
}

// writeTar writes files that belong to root.
func writeTar(w io.Writer, tree []file, modified time.Time) error {
	archive := tar.NewWriter(w)
	for _, f := range tree {
		if err := writeEntry(archive, f, modified, 0); err != nil {
			return err
		}
	}
	return archive.Close()
}

func writeEntry(archive *tar.Writer, f file, modified time.Time, owner int) error {
	h := &tar.Header{
		Typeflag: tar.TypeReg,
		Name:     f.name,
		Mode:     int64(f.mode.Perm()),
		Size:     int64(len(f.body)),
		ModTime:  modified,
		Uid:      owner,
		Gid:      owner,
		Format:   tar.FormatGNU, // dpkg reads no PAX headers
	}
	if f.mode.IsDir() {
		h.Typeflag = tar.TypeDir
		h.Name += "/"
	}
	if owner == 0 {
		h.Uname, h.Gname = "root", "root"
	}
	if err := archive.WriteHeader(h); err != nil {
		return err
	}
	_, err := archive.Write(f.body)
	return err
}

// writeArchive writes the tree in one folder, which people unpack below /usr/local.
func writeArchive(w io.Writer, r *release) error {
	z := gzip.NewWriter(w)
	folder := "sluice-" + r.version
	tree := append([]file{{mode: fs.ModeDir | 0o755}}, r.tree...)
	for i := range tree {
		tree[i].name = strings.TrimSuffix(folder+"/"+tree[i].name, "/")
	}
	if err := writeTar(z, tree, r.time); err != nil {
		return err
	}
	return z.Close()
}

package main

import (
	"bytes"
	"crypto/md5" // the format of dpkg
	"embed"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"

	"github.com/klauspost/compress/gzip"
)

//go:embed debian
var debianScripts embed.FS

const summary = "API gateway for multi-tenant platforms"

const description = "sluice routes, authenticates and limits the requests of many tenants."

// writeDeb writes a package for dpkg; see deb(5).
func writeDeb(w io.Writer, r *release) error {
	tree := slices.Clone(r.tree)
	for i := range tree { // Debian has its own folder for completions of packages
		tree[i].name = strings.Replace(tree[i].name, "zsh/site-functions", "zsh/vendor-completions", 1)
	}
	control, err := r.debControl(tree)
	if err != nil {
		return err
	}
	if _, err := io.WriteString(w, "!<arch>\n"); err != nil {
		return err
	}
	if err := r.member(w, "debian-binary", []byte("2.0\n")); err != nil {
		return err
	}
	if err := r.tarMember(w, "control.tar.gz", control); err != nil {
		return err
	}
	return r.tarMember(w, "data.tar.gz", tree)
}

// tarMember writes files as a compressed tar in an ar(5) archive.
func (r *release) tarMember(w io.Writer, name string, files []file) error {
	tree := []file{{name: ".", mode: fs.ModeDir | 0o755}}
	for _, f := range files {
		f.name = "./" + f.name
		tree = append(tree, f)
	}
	var compressed bytes.Buffer
	z := gzip.NewWriter(&compressed)
	if err := writeTar(z, tree, r.time); err != nil {
		return err
	}
	if err := z.Close(); err != nil {
		return err
	}
	return r.member(w, name, compressed.Bytes())
}

// member writes a file of an ar(5) archive, which is padded to an even length.
func (r *release) member(w io.Writer, name string, body []byte) error {
	header := fmt.Sprintf("%-16s%-12d%-6d%-6d%-8s%-10d`\n", name, r.time.Unix(), 0, 0, "100644", len(body))
	padding := strings.Repeat("\n", len(body)%2)
	_, err := fmt.Fprintf(w, "%s%s%s", header, body, padding)
	return err
}

// debControl returns the files that tell dpkg about the package with the files of tree.
func (r *release) debControl(tree []file) ([]file, error) {
	var conffiles, sums strings.Builder
	size := 0
	for _, f := range tree {
		if f.config() {
			fmt.Fprintf(&conffiles, "/%s\n", f.name)
		} else if !f.mode.IsDir() {
			fmt.Fprintf(&sums, "%x  %s\n", md5.Sum(f.body), f.name) // the format of dpkg
		}
		size += len(f.body)
	}
	about := fmt.Sprintf(`Package: sluice
Version: %s
Architecture: %s
Maintainer: The sluice authors
Installed-Size: %d
Depends: systemd | systemd-standalone-sysusers, init-system-helpers
Recommends: ca-certificates
Section: net
Priority: optional
Description: %s
 %s
`, r.packageVersion(), r.arch, size/1024, summary, description)
	control := []file{
		{"conffiles", 0o644, []byte(conffiles.String())},
		{"control", 0o644, []byte(about)},
		{"md5sums", 0o644, []byte(sums.String())},
	}
	for _, name := range []string{"postinst", "postrm", "prerm"} {
		script, err := debianScripts.ReadFile("debian/" + name)
		if err != nil {
			return nil, err
		}
		control = append(control, file{name, 0o755, script})
	}
	return control, nil
}

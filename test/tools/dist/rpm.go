package main

import (
	"cmp"
	"embed"
	"io"

	"github.com/google/rpmpack"
)

//go:embed rpm
var rpmScripts embed.FS

// rpmArch has rpm's words for architectures, where they differ from Go's.
var rpmArch = map[string]string{"amd64": "x86_64", "arm64": "aarch64"}

// writeRPM writes a package for rpm.
func writeRPM(w io.Writer, r *release) error {
	requires := rpmpack.Relations{}
	if err := requires.Set("systemd"); err != nil {
		return err
	}
	rpm, err := rpmpack.NewRPM(rpmpack.RPMMetaData{
		Name:        "sluice",
		Version:     r.packageVersion(),
		Release:     "1",
		Arch:        cmp.Or(rpmArch[r.arch], r.arch),
		Epoch:       rpmpack.NoEpoch,
		Summary:     summary,
		Description: description,
		Licence:     "Apache-2.0",
		BuildTime:   r.time,
		Requires:    requires,
		Compressor:  "gzip:6",
	})
	if err != nil {
		return err
	}
	for _, f := range r.tree {
		entry := rpmpack.RPMFile{
			Name:  "/" + f.name,
			Body:  f.body,
			Mode:  uint(f.mode.Perm()),
			Owner: "root",
			Group: "root",
			MTime: uint32(r.time.Unix()),
		}
		switch {
		case f.config():
			entry.Type = rpmpack.ConfigFile | rpmpack.NoReplaceFile
		case f.name == "etc/sluice":
			entry.Mode |= 0o40000
		case f.mode.IsDir():
			continue // others belong to the system
		}
		rpm.AddFile(entry)
	}
	for name, add := range map[string]func(string){"post": rpm.AddPostin, "preun": rpm.AddPreun} {
		script, err := rpmScripts.ReadFile("rpm/" + name)
		if err != nil {
			return err
		}
		add(string(script))
	}
	return rpm.Write(w)
}

package main

import (
	"regexp"
	"strings"
)

// described is a version with a tag, as git describe --tags --always --dirty prints it.
var described = regexp.MustCompile(`^v?(\d+(?:\.\d+)+)(?:-([0-9A-Za-z.]+))??(?:-(\d+)-g([0-9a-f]+))?(-dirty)?$`)

// packageVersion returns the version in the form of dpkg and rpm, which both sort "1.5~rc1" before "1.5", and "1.5+3"
// after it. Without a tag, the time of the commit decides.
func (r *release) packageVersion() string {
	m := described.FindStringSubmatch(r.version)
	if m == nil {
		return "0~" + r.time.Format("20060102.150405") + "." + strings.ReplaceAll(r.version, "-", ".")
	}
	version, prerelease := m[1], m[2]
	commits, hash := m[3], m[4] // since the tag
	dirty := m[5] != ""
	if prerelease != "" {
		version += "~" + prerelease
	}
	if commits != "" {
		version += "+" + commits + ".g" + hash
	} else if dirty {
		version += "+0"
	}
	if dirty {
		version += ".dirty"
	}
	return version
}

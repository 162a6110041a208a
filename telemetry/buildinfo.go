package telemetry

import (
	"cmp"
	"fmt"
	"regexp"
	"runtime"
	"runtime/debug"
	"time"
)

// Build identifies the binary for bug reports.
type Build struct {
	Version  string `json:"version"`
	Commit   string `json:"commit,omitempty"`
	Modified bool   `json:"modified,omitempty"`
	Go       string `json:"go"`
	Platform string `json:"platform"`
}

// nextVersion is the release that this source leads to. deploy/version.sh reads it, too.
const nextVersion = "v0.12.0"

// tagged matches the version of a tag, and no version that Go derives from a commit.
var tagged = regexp.MustCompile(`^v\d+\.\d+\.\d+(-rc\.\d+)?$`)

// ReadBuild returns the build of this binary. An empty version means the one that follows from what Go has recorded.
func ReadBuild(version string) Build {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		info = &debug.BuildInfo{}
	}
	b := buildOf(info)
	b.Version = cmp.Or(version, b.Version)
	return b
}

// buildOf names a build by its tag. Without one, it is a development version of the next release, with the time and
// the id of its commit, as deploy/version.sh writes it.
func buildOf(info *debug.BuildInfo) Build {
	b := Build{Go: runtime.Version(), Platform: runtime.GOOS + "/" + runtime.GOARCH}
	var committed time.Time
	for _, s := range info.Settings {
		switch s.Key {
		case "vcs.revision":
			b.Commit = s.Value
		case "vcs.time":
			committed, _ = time.Parse(time.RFC3339, s.Value) // Go writes this form
		case "vcs.modified":
			b.Modified = s.Value == "true"
		}
	}
	if tagged.MatchString(info.Main.Version) {
		b.Version = info.Main.Version
		return b
	}
	b.Version = nextVersion + "-dev"
	if b.Commit != "" {
		b.Version += fmt.Sprintf(".%s.g%.7s", committed.UTC().Format("20060102150405"), b.Commit)
	}
	if b.Modified {
		b.Version += "-dirty"
	}
	return b
}

// String returns the build as one line.
func (b Build) String() string { return fmt.Sprintf("sluice %s (%s, %s)", b.Version, b.Go, b.Platform) }

package main

import (
	"os/exec"
	"testing"
	"time"
)

// TestVersionsRise has dpkg compare each version with the next one, which is newer.
func TestVersionsRise(t *testing.T) {
	commit := time.Date(2026, 12, 21, 2, 0, 0, 0, time.UTC)
	former := "0~"
	for _, r := range []release{
		{version: "3c49c67", time: commit}, {version: "0123456-dirty", time: commit.Add(time.Second)}, {version: "dev", time: commit.Add(time.Minute)},
		{version: "v1.5.0-dev"}, {version: "v1.5.0-dev.20261227103000.gf123456"}, {version: "v1.5.0-dev.20261227103001.g0123456-dirty"},
		{version: "v1.5.0-rc.1"}, {version: "v1.5.0-rc.1-2-g3c49c67"}, {version: "v1.5.0-rc.2"},
		{version: "1.5.0"}, {version: "v1.5.0-dirty"}, {version: "v1.5.0-9-g3c49c67"}, {version: "v1.5.0-10-g0123456-dirty"}, {version: "v1.5.1"}, {version: "v1.10"},
	} {
		now := r.packageVersion()
		if out, err := exec.Command("dpkg", "--compare-versions", former, "lt", now).CombinedOutput(); err != nil || len(out) > 0 {
			t.Errorf("%s becomes %s, which is not above %s: %v %s", r.version, now, former, err, out)
		}
		former = now
	}
}

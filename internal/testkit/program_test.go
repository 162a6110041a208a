package testkit

import (
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"sluice/internal/testkit/long"
)

// TestProgramsStartWhileOthersDo writes and starts programs in parallel. None may fail with "text file busy".
func TestProgramsStartWhileOthersDo(t *testing.T) {
	long.Test(t)
	dir := t.TempDir()
	var all sync.WaitGroup
	for i := range 8 {
		all.Go(func() {
			path := filepath.Join(dir, string(rune('a'+i)))
			for range 100 {
				if err := writeProgram(path, []byte("#!/bin/sh\nexit 0\n")); err != nil {
					t.Error(err)
					return
				}
				if err := exec.Command(path).Run(); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	all.Wait()
}

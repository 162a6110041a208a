package decisionlog

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// punchHole frees the disk space of a part of f, if the file system supports that.
func punchHole(f *os.File, offset, length int64) error {
	err := unix.Fallocate(int(f.Fd()), unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, offset, length)
	if errors.Is(err, unix.EOPNOTSUPP) {
		return nil
	}
	return err
}

// Package resources reads how much memory and how many files this process may use, and how much it uses.
package resources

import (
	"bytes"
	"errors"
	"os"
	"strconv"

	"github.com/KimMachineGun/automemlimit/memlimit"
	"golang.org/x/sys/unix"
)

// MemoryLimit returns how many bytes the process may use: the lowest limit of its control group and of those above
// it (a container's, or MemoryMax= of a systemd unit), but at most the machine's memory. It is 0 when neither is
// known. The error says what could not be read; the limit may still be valid.
func MemoryLimit() (uint64, error) {
	machine, err := memlimit.FromSystem()
	group, groupErr := memlimit.FromCgroup()
	switch {
	case groupErr == nil && (machine == 0 || group < machine):
		return group, err
	case groupErr != nil && !errors.Is(groupErr, memlimit.ErrNoLimit):
		err = errors.Join(err, groupErr)
	}
	return machine, err
}

// Share returns a limit for an input that may be large where there is room for it: one of so many parts of the
// [MemoryLimit], but no more than most.
func Share(parts, most int64) int64 {
	limit, _ := MemoryLimit() // it is 0 if it is not known
	if limit == 0 {
		return most
	}
	return min(int64(limit/uint64(parts)), most)
}

// MemoryUsed returns the process's memory in bytes, without pages of files such as its binary, which the kernel can
// drop. It returns false when the memory is not known.
func MemoryUsed() (uint64, bool) { return memoryOf("self") }

// MemoryUsedBy is MemoryUsed for another process.
func MemoryUsedBy(pid int) (uint64, bool) { return memoryOf(strconv.Itoa(pid)) }

func memoryOf(process string) (uint64, bool) {
	text, err := os.ReadFile("/proc/" + process + "/statm")
	fields := bytes.Fields(text)
	if err != nil || len(fields) < 3 {
		return 0, false
	}
	resident, err := strconv.ParseUint(string(fields[1]), 10, 64)
	if err != nil {
		return 0, false
	}
	files, err := strconv.ParseUint(string(fields[2]), 10, 64)
	if err != nil || files > resident {
		return 0, false
	}
	return (resident - files) * uint64(os.Getpagesize()), true
}

// MaxOpenFiles returns how many files and sockets the process may have open, or 0 when that is not limited or not
// known.
func MaxOpenFiles() int {
	var limit unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_NOFILE, &limit) != nil || limit.Cur > 1<<30 {
		return 0
	}
	return int(limit.Cur)
}

// OpenFiles returns how many files and sockets the process has open, or false when that is not known.
func OpenFiles() (int, bool) {
	dir, err := os.Open("/proc/self/fd")
	if err != nil {
		return 0, false
	}
	defer dir.Close()
	names, err := dir.Readdirnames(-1)
	return len(names), err == nil
}

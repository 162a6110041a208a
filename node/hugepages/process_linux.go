package hugepages

import (
	"encoding/binary"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

const hostSettings = "/sys/kernel/mm/transparent_hugepage"

// allowed reports whether the host has huge pages of the usual size, and the operator has not forbidden them or the
// compaction that they may need. MADV_COLLAPSE itself ignores these settings.
func allowed(settings fs.FS, godebug string) bool {
	read := func(name string) string {
		text, _ := fs.ReadFile(settings, name) // without the folder, the size is missing, too
		return strings.TrimSpace(string(text))
	}
	for _, name := range []string{"enabled", "defrag", "hugepages-2048kB/enabled"} {
		if strings.Contains(read(name), "[never]") {
			return false
		}
	}
	disabled := slices.Contains(strings.Split(godebug, ","), "disablethp=1")
	return !disabled && read("hpage_pmd_size") == strconv.Itoa(blockBytes)
}

// An entry of /proc/self/pagemap describes one page: see proc_pid_pagemap(5).
const (
	entryBytes    = 8
	entryResident = 1 << 63
)

// process implements [system]. It reads the page map, because systemd's @system-service forbids mincore.
type process struct {
	pagemap *os.File
	entries [blockPages * entryBytes]byte
}

func openProcess() (*process, error) {
	pagemap, err := os.Open("/proc/self/pagemap")
	if err != nil {
		return nil, err
	}
	return &process{pagemap: pagemap}, nil
}

func (p *process) close() { _ = p.pagemap.Close() } // it was only read

func (p *process) blocks() []block {
	maps, _ := os.ReadFile("/proc/self/maps") // the next round tries again
	return parseBlocks(string(maps))
}

// parseBlocks returns the whole blocks of code and of private memory in a text like proc_pid_maps(5).
func parseBlocks(maps string) []block {
	var blocks []block
	for line := range strings.Lines(maps) {
		var (
			from, to               uintptr
			rights, offset, device string
			inode                  uint64
		)
		if _, err := fmt.Sscanf(line, "%x-%x %s %s %s %d", &from, &to, &rights, &offset, &device, &inode); err != nil {
			continue
		}
		isProgram := rights == "r-xp" && inode != 0
		isAnonymous := rights == "rw-p" && inode == 0
		if !isProgram && !isAnonymous {
			continue
		}
		for n := (from + blockBytes - 1) / blockBytes; n < to/blockBytes; n++ {
			blocks = append(blocks, block{address: n * blockBytes, isProgram: isProgram})
		}
	}
	return blocks
}

func (p *process) residentPages(b block) int {
	if _, err := p.pagemap.ReadAt(p.entries[:], int64(b.address/pageBytes*entryBytes)); err != nil {
		return 0
	}
	resident := 0
	for entry := range slices.Chunk(p.entries[:], entryBytes) {
		if binary.NativeEndian.Uint64(entry)&entryResident != 0 {
			resident++
		}
	}
	return resident
}

func (p *process) collapse(b block) error { return advise(b, unix.MADV_COLLAPSE) }

// split relies on MADV_COLD, which splits a huge page that is only partly mapped. If that fails, the kernel splits it
// when memory is short.
func (p *process) split(b block) { _ = advise(b, unix.MADV_COLD) }

// advise is for advice that changes no content, which is harmless if the block has been unmapped or reused meanwhile.
func advise(b block, advice uintptr) error {
	if _, _, errno := unix.Syscall(unix.SYS_MADVISE, b.address, blockBytes, advice); errno != 0 {
		return errno
	}
	return nil
}

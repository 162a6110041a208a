package hugepages

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"unsafe"

	"golang.org/x/sys/unix"
)

func TestTheOperatorCanForbidHugePages(t *testing.T) {
	for _, c := range []struct {
		file, text, godebug string
		want                bool
	}{
		{"enabled", "always [madvise] never", "", true},
		{"enabled", "[always] madvise never", "disablethp=0", true},
		{"enabled", "always madvise [never]", "", false},
		{"defrag", "always defer defer+madvise madvise [never]", "", false},
		{"hugepages-2048kB/enabled", "always inherit madvise [never]", "", false},
		{"enabled", "always [madvise] never", "gctrace=1,disablethp=1", false},
		{"hpage_pmd_size", "536870912", "", false}, // arm64 with pages of 64 KiB
	} {
		settings := fstest.MapFS{"hpage_pmd_size": {Data: []byte("2097152\n")}}
		settings[c.file] = &fstest.MapFile{Data: []byte(c.text + "\n")}
		if got := allowed(settings, c.godebug); got != c.want {
			t.Errorf("%+v: got %t", c, got)
		}
	}
	if allowed(fstest.MapFS{}, "") {
		t.Error("they are allowed on a kernel without them")
	}
}

func TestOnlyWholeBlocksOfCodeAndPrivateMemoryAreFound(t *testing.T) {
	kinds := []struct {
		rest              string
		wanted, isProgram bool
	}{
		{"r-xp 00000000 fe:00 4711    /opt/my gateway/sluice (deleted)", true, true},
		{"rw-p 00000000 00:00 0       [anon: Go: heap]", true, false},
		{"rw-p 00000000 00:00 0 ", true, false},
		{"---p 00000000 00:00 0 ", false, false},
		{"rw-p 03a00000 fe:00 4711    /usr/bin/sluice", false, false},
		{"rw-s 00000000 103:02 815    /var/lib/sluice/sluice.db-shm", false, false},
		{"r--s 00000000 103:02 816    /usr/share/GeoIP/country.mmdb", false, false},
	}
	g := rand.New(rand.NewPCG(1, 2))
	var maps strings.Builder
	var want []block
	from := uintptr(0x400000)
	for range 500 {
		kind, to := kinds[g.IntN(len(kinds))], from+uintptr(1+g.IntN(12))<<19
		fmt.Fprintf(&maps, "%08x-%08x %s\n", from, to, kind.rest)
		for at := from; kind.wanted && at+2<<20 <= to; at += 4096 {
			if at%(2<<20) == 0 {
				want = append(want, block{at, kind.isProgram})
			}
		}
		from = to
	}
	if got := parseBlocks(maps.String() + "no mapping\n"); !slices.Equal(got, want) {
		t.Errorf("got %v\nwant %v", got, want)
	}
}

func TestTheKernelTellsWhichPagesAreResident(t *testing.T) {
	if os.Getpagesize() != pageBytes {
		if allowed(os.DirFS(hostSettings), "") {
			t.Errorf("huge pages are made of pages with %d bytes", os.Getpagesize())
		}
		return
	}
	mapped, err := unix.Mmap(-1, 0, 2*blockBytes, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON)
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Munmap(mapped)
	padding := -uintptr(unsafe.Pointer(&mapped[0])) % blockBytes
	content := mapped[padding:][:blockBytes]
	b := block{address: uintptr(unsafe.Pointer(&content[0]))}
	for i := 0; i < blockBytes; i += pageBytes {
		content[i] = 7
	}
	if err := unix.Madvise(content[500*pageBytes:], unix.MADV_DONTNEED); err != nil {
		t.Fatal(err)
	}

	self, err := openProcess()
	if err != nil {
		t.Fatal(err)
	}
	defer self.close()
	if got := self.residentPages(b); got != 500 {
		t.Errorf("%d pages are resident, want 500", got)
	}
	if !slices.Contains(self.blocks(), b) {
		t.Errorf("the block at %x is not found", b.address)
	}
	want := blockPages
	err = self.collapse(b)
	if err != nil { // this kernel cannot, or has no huge page free
		want = 500
	}
	if got := self.residentPages(b); got != want || content[0] != 7 {
		t.Errorf("after a collapse with the error %v, %d pages are resident, want %d", err, got, want)
	}
}

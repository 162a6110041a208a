package decisionlog

import (
	"errors"
	"fmt"
	"math"
	"os"
	"sync/atomic"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Record is one charge of a decision.
type Record struct {
	BeforeNS int64  // CLOCK_MONOTONIC when the request arrived; the decision is not earlier
	Key      uint64 // the first half of the bucket's name
	TookNS   uint32 // until it was decided; saturates at 4.29 s
	WaitNS   uint32 // the part of it spent in the limiter
	Cost     uint32
	Limit    uint32
	WindowMS uint32
	Admitted bool
	Zone     uint8 // limiter.Zone
}

// AfterNS returns a time at which the decision had been made. It is the largest possible time when the
// decision took longer than TookNS can express.
func (r *Record) AfterNS() int64 {
	if r.TookNS == math.MaxUint32 {
		return math.MaxInt64
	}
	return r.BeforeNS + int64(r.TookNS)
}

// header begins the file, and a slot for each record follows. Both are stored as they are in memory, because the file
// is read on the machine that wrote it. BeforeNS is stored last; while it is 0, the record is incomplete.
type header struct {
	magic    uint64
	capacity uint64
	count    atomic.Uint64 // slots reserved, including those beyond capacity
}

const (
	magic     = 0x736c64656373_0002 // includes the version
	headBytes = 64
	slotBytes = int(unsafe.Sizeof(Record{}))
)

// layOut returns the header of a mapping, and the slots for which it has room.
func layOut(data []byte) (*header, []Record) {
	start := unsafe.Pointer(&data[0])
	first := (*Record)(unsafe.Add(start, headBytes))
	return (*header)(start), unsafe.Slice(first, (len(data)-headBytes)/slotBytes)
}

// Writer appends records to a file.
type Writer struct {
	data []byte // the mapping
}

// Create creates a file for up to capacity records. On most file systems it uses disk space only for the
// records that it has.
func Create(path string, capacity int) (*Writer, error) {
	size := headBytes + capacity*slotBytes
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return nil, err
	}
	defer f.Close() // the mapping stays valid
	if err := f.Truncate(int64(size)); err != nil {
		return nil, fmt.Errorf("decision log: %w", err)
	}
	data, err := unix.Mmap(int(f.Fd()), 0, size, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	if err != nil {
		return nil, fmt.Errorf("decision log: map %s: %w", path, err)
	}
	head, _ := layOut(data)
	head.capacity = uint64(capacity)
	head.magic = magic
	return &Writer{data}, nil
}

// Add appends a record.
func (w *Writer) Add(r Record) {
	head, slots := layOut(w.data)
	if n := head.count.Add(1) - 1; n < uint64(len(slots)) {
		before := r.BeforeNS
		r.BeforeNS = 0
		slots[n] = r
		atomic.StoreInt64(&slots[n].BeforeNS, before)
	}
}

var errFormat = errors.New("decision log: not a log of this version")

// Read returns the complete records from slot from on, in the order of their slots. It also returns how
// many slots are in use, and how many records did not fit.
func Read(path string, from int) (records []Record, slots int, lost uint64, err error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, 0, 0, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, 0, 0, err
	}
	if info.Size() < headBytes {
		return nil, 0, 0, fmt.Errorf("%s: %w", path, errFormat)
	}
	data, err := unix.Mmap(int(f.Fd()), 0, int(info.Size()), unix.PROT_READ, unix.MAP_SHARED)
	if err != nil {
		return nil, 0, 0, fmt.Errorf("decision log: map %s: %w", path, err)
	}
	defer unix.Munmap(data)
	head, all := layOut(data)
	if head.magic != magic || head.capacity > uint64(len(all)) {
		return nil, 0, 0, fmt.Errorf("%s: %w", path, errFormat)
	}
	count := head.count.Load()
	slots = int(min(count, head.capacity))
	records = make([]Record, 0, max(0, slots-from))
	for n := from; n < slots; n++ {
		if atomic.LoadInt64(&all[n].BeforeNS) != 0 { // otherwise its process was killed while it wrote
			records = append(records, all[n])
		}
	}
	return records, slots, count - uint64(slots), nil
}

// Forget returns the disk space of the first slots to the file system, if that supports it. They must have
// been read before: afterwards their records are incomplete.
func Forget(path string, slots int) error {
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	page := int64(os.Getpagesize())
	end := int64(headBytes+slots*slotBytes) / page * page
	if end <= page {
		return nil
	}
	return punchHole(f, page, end-page)
}

// NowNS reads CLOCK_MONOTONIC.
func NowNS() int64 {
	var t unix.Timespec
	if unix.ClockGettime(unix.CLOCK_MONOTONIC, &t) != nil {
		panic("BUG: no CLOCK_MONOTONIC")
	}
	return t.Nano()
}

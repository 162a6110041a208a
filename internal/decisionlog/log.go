package decisionlog

import (
	"encoding/binary"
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
	TookNS   uint32 // until it was decided; saturates at 4.29 s
	WaitNS   uint32 // the part of it spent in the limiter
	Cost     uint32
	Key      uint64 // the first half of the bucket's name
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

// The file has a header and then slots. Integers have the machine's byte order, because the file is read on
// the machine that wrote it.
const (
	magic      = 0x736c64656373_0001 // includes the version
	headBytes  = 64
	slotBytes  = 40 // the size of a slot
	atCapacity = 8
	atCount    = 16 // slots reserved, including those beyond capacity

	flagAdmitted = 1
	zoneShift    = 1
)

// slot is a record as the file has it.
type slot struct {
	beforeNS        atomic.Int64 // stored last; 0: the record is incomplete
	tookNS, cost    uint32
	key             uint64
	limit, windowMS uint32
	flags           uint8
	waitNS          uint32
}

// slotAt returns slot n of a mapping.
func slotAt(data []byte, n int) *slot { return (*slot)(unsafe.Pointer(&data[headBytes+n*slotBytes])) }

// Writer appends records to a file.
type Writer struct {
	data     []byte
	count    *atomic.Uint64
	capacity uint64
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
	binary.NativeEndian.PutUint64(data[atCapacity:], uint64(capacity))
	binary.NativeEndian.PutUint64(data, magic)
	return &Writer{data: data, count: word(data, atCount), capacity: uint64(capacity)}, nil
}

// word returns the 8 bytes at an aligned offset of a mapping.
func word(data []byte, at int) *atomic.Uint64 {
	return (*atomic.Uint64)(unsafe.Pointer(&data[at]))
}

// Add appends a record.
func (w *Writer) Add(r Record) {
	n := w.count.Add(1) - 1
	if n >= w.capacity {
		return
	}
	s := slotAt(w.data, int(n))
	s.tookNS, s.waitNS, s.cost, s.key, s.limit, s.windowMS = r.TookNS, r.WaitNS, r.Cost, r.Key, r.Limit, r.WindowMS
	if s.flags = r.Zone << zoneShift; r.Admitted {
		s.flags |= flagAdmitted
	}
	s.beforeNS.Store(r.BeforeNS)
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
	records, slots, lost, err = parse(data, from)
	if err != nil {
		err = fmt.Errorf("%s: %w", path, err)
	}
	return records, slots, lost, err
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
	err = unix.Fallocate(int(f.Fd()), unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, page, end-page)
	if errors.Is(err, unix.EOPNOTSUPP) {
		return nil
	}
	return err
}

func parse(data []byte, from int) (records []Record, slots int, lost uint64, err error) {
	if len(data) < headBytes || binary.NativeEndian.Uint64(data) != magic {
		return nil, 0, 0, errFormat
	}
	capacity := binary.NativeEndian.Uint64(data[atCapacity:])
	if capacity > uint64(len(data)-headBytes)/slotBytes {
		return nil, 0, 0, errFormat
	}
	count := word(data, atCount).Load()
	if count > capacity {
		count, lost = capacity, count-capacity
	}
	slots = int(count)
	records = make([]Record, 0, max(0, slots-from))
	for n := from; n < slots; n++ {
		s := slotAt(data, n)
		if before := s.beforeNS.Load(); before != 0 { // otherwise its process was killed while it wrote
			records = append(records, Record{
				BeforeNS: before, TookNS: s.tookNS, WaitNS: s.waitNS, Cost: s.cost, Key: s.key, Limit: s.limit,
				WindowMS: s.windowMS, Admitted: s.flags&flagAdmitted != 0, Zone: s.flags >> zoneShift,
			})
		}
	}
	return records, slots, lost, nil
}

// NowNS reads CLOCK_MONOTONIC.
func NowNS() int64 {
	var t unix.Timespec
	if unix.ClockGettime(unix.CLOCK_MONOTONIC, &t) != nil {
		panic("BUG: no CLOCK_MONOTONIC")
	}
	return t.Nano()
}

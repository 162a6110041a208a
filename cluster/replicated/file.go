package replicated

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"

	"sluice/internal/atomicfile"
)

// The file has a header (magic, clock), the versions, and the CRC-32C of everything before it.
const (
	magic      = "slcfact1"
	headerSize = len(magic) + 8
	maxFile    = 1 << 30
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

var errDamaged = errors.New("replicated: the snapshot is damaged")

// Save writes the file when something has changed since the last write. It replaces the file
// atomically, and the file is on disk when Save returns. A frozen store does not write: the file belongs to
// the process that writes the entries.
//
// When several goroutines call Save, each call returns after the changes made before it are on disk.
func (s *Store) Save() error {
	if s.o.Path == "" {
		return nil
	}
	s.saving.Lock()
	defer s.saving.Unlock()
	s.mu.Lock()
	if !s.dirty || s.frozen {
		s.mu.Unlock()
		return nil
	}
	s.dirty = false
	s.mu.Unlock()
	if err := atomicfile.WriteSynced(s.o.Path, s.Encode(), 0o600); err != nil {
		s.mu.Lock()
		s.dirty = true
		s.mu.Unlock()
		return fmt.Errorf("save replicated entries: %w", err)
	}
	return nil
}

// Encode returns the bytes of the file.
func (s *Store) Encode() []byte {
	s.mu.RLock()
	defer s.mu.RUnlock()
	b := append(make([]byte, 0, headerSize+4+128*s.total), magic...)
	b = binary.LittleEndian.AppendUint64(b, uint64(s.clock))
	for _, k := range s.kinds {
		for _, r := range k {
			b = r.Append(b)
		}
	}
	return binary.LittleEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

// decode checks the bytes of the file and returns its content.
func decode(b []byte) (clock hlc, entries []*Version, err error) {
	if len(b) < headerSize+4 || string(b[:len(magic)]) != magic {
		return 0, nil, errDamaged
	}
	body, sum := b[:len(b)-4], binary.LittleEndian.Uint32(b[len(b)-4:])
	if crc32.Checksum(body, castagnoli) != sum {
		return 0, nil, errDamaged
	}
	entries, err = ParseVersions(body[headerSize:])
	if err != nil {
		return 0, nil, fmt.Errorf("%w: %w", errDamaged, err)
	}
	return hlc(binary.LittleEndian.Uint64(body[len(magic):])), entries, nil
}

// Restore merges the entries of this node's predecessor, as [Store.Encode] returned it.
func (s *Store) Restore(b []byte) error {
	clock, entries, err := decode(b)
	if err != nil {
		return err
	}
	s.mu.Lock()
	now := s.nowMS()
	if !(Stamp{Time: uint64(clock)}).ahead(now) {
		s.clock.observe(uint64(clock))
	}
	for _, e := range entries {
		if e.Stamp.ahead(now) {
			// The wall clock was set back since then. Other nodes would refuse the stamp, so the entry gets
			// a new one.
			e.Stamp = Stamp{s.clock.next(now), s.o.Node}
		}
	}
	s.mu.Unlock()
	s.Merge(entries)
	return nil
}

func (s *Store) load() error {
	b, err := readFile(s.o.Path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("load replicated entries: %w", err)
	}
	if err := s.Restore(b); err != nil {
		aside := s.o.Path + ".bad"
		s.log.Error("replicated entries not loaded, the file is set aside", "file", aside, "error", err)
		if err := os.Rename(s.o.Path, aside); err != nil {
			return fmt.Errorf("load replicated entries: %w", err)
		}
	}
	s.dirty = false
	return nil
}

func readFile(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.LimitReader(f, maxFile))
}

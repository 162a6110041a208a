package journal

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
)

const (
	magic     = "sluice lease 1\n"
	frameHead = 8
	// maxFrame is the greatest length that is accepted; real frames are far smaller.
	maxFrame = 64 << 20
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// seal fills in the head of a frame whose content begins at frameHead.
func seal(frame []byte) {
	content := frame[frameHead:]
	binary.LittleEndian.PutUint32(frame, uint32(len(content)))
	binary.LittleEndian.PutUint32(frame[4:], crc32.Checksum(content, castagnoli))
}

// errTorn says that the process or the machine ended while the segment was being written.
var errTorn = errors.New("the last frame is incomplete")

// errNoSegment says that a file does not begin like a segment.
var errNoSegment = errors.New("this is not a lease file of a known version")

// scan calls each with every frame of a segment. It stops at the first incomplete frame. The error is errTorn
// when nothing follows that frame; otherwise it says where the damage is.
func scan(text []byte, each func(first bool, content []byte) error) error {
	if !bytes.HasPrefix(text, []byte(magic)) {
		if len(text) < len(magic) && bytes.HasPrefix([]byte(magic), text) {
			return errTorn
		}
		return errNoSegment
	}
	for at := len(magic); at < len(text); {
		rest := text[at:]
		if len(rest) < frameHead {
			return errTorn
		}
		n := int(binary.LittleEndian.Uint32(rest))
		// After a crash, a part of the last frame is missing or is replaced by zeros.
		end := min(frameHead+n, len(rest))
		content, sum := rest[frameHead:end], binary.LittleEndian.Uint32(rest[4:])
		if n == 0 || n > maxFrame || len(content) < n || crc32.Checksum(content, castagnoli) != sum {
			if n <= maxFrame && (frameHead+n >= len(rest) || len(bytes.Trim(rest[end:], "\x00")) == 0) {
				return errTorn
			}
			return fmt.Errorf("damaged at byte %d; what follows is not used", at)
		}
		if err := each(at == len(magic), content); err != nil {
			return fmt.Errorf("byte %d: %w", at, err)
		}
		at += frameHead + n
	}
	return nil
}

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

// errDamaged says that a frame is invalid in a way that a crash cannot explain.
var errDamaged = errors.New("damaged")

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
		content, err := firstFrame(text[at:])
		if errors.Is(err, errDamaged) {
			return fmt.Errorf("%w at byte %d; what follows is not used", err, at)
		}
		if err != nil {
			return err
		}
		if err := each(at == len(magic), content); err != nil {
			return fmt.Errorf("byte %d: %w", at, err)
		}
		at += frameHead + len(content)
	}
	return nil
}

// firstFrame returns the content of the frame at the start of text. The errors are errTorn and errDamaged.
func firstFrame(text []byte) (content []byte, err error) {
	if len(text) < frameHead {
		return nil, errTorn
	}
	length := int(binary.LittleEndian.Uint32(text))
	sum := binary.LittleEndian.Uint32(text[4:])
	if length > maxFrame {
		return nil, errDamaged
	}
	end := frameHead + length
	if end > len(text) {
		return nil, errTorn
	}
	content = text[frameHead:end]
	if length > 0 && crc32.Checksum(content, castagnoli) == sum {
		return content, nil
	}
	// After a crash, a part of the last frame may be replaced by zeros, and zeros may follow it.
	if len(bytes.Trim(text[end:], "\x00")) == 0 {
		return nil, errTorn
	}
	return nil, errDamaged
}

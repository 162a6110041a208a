package coding

import (
	"errors"
	"io"

	"sluice/internal/memory"
)

// Errors of decoding.
var (
	ErrTooLarge  = errors.New("too large when decompressed")
	ErrMalformed = errors.New("not in its content coding")
)

// SmallBytes is the size below which content is decoded in one pass. Larger content is measured first, so that no decoder
// waits for memory during its turn, and a body that is too large needs none.
const SmallBytes = 64 << 10

// Room says who pays for the content of a body.
type Room struct {
	Memory *memory.Reservation // gets the size of the content; its owner releases it
	Use    memory.Use
}

// Decompress returns the content of a whole body, which is not nil. The error is ErrTooLarge if that has more than
// limit bytes, ErrMalformed, or [memory.ErrShort].
func (c Coding) Decompress(compressed []byte, limit int, room Room) ([]byte, error) {
	small, size, err := c.Measure(compressed, limit, room)
	switch {
	case err != nil:
		room.Memory.Release()
		return nil, err
	case small != nil:
		return small, nil
	}
	return c.Extract(compressed, size, room)
}

// DecompressPrefix returns up to limit bytes of the content of a body that may be cut off, or nil if there are none. The
// only error is [memory.ErrShort].
func (c Coding) DecompressPrefix(compressed []byte, limit int, room Room) ([]byte, error) {
	small, size, err := c.Measure(compressed, limit, room)
	size = min(size, limit)
	switch {
	case err == memory.ErrShort:
		return nil, err
	case size == 0:
		return nil, nil
	case small != nil:
		return small[:size], nil
	}
	return c.Extract(compressed, size, room)
}

// Measure is the first pass of Decompress, and has its errors. It returns how many bytes it could decode, and also these
// bytes if they are fewer than SmallBytes.
func (c Coding) Measure(compressed []byte, limit int, room Room) (small []byte, size int, err error) {
	// This also bounds how many bodies wait for a turn.
	if err := room.Memory.Await(int64(min(limit, SmallBytes)), room.Use); err != nil {
		return nil, 0, err
	}
	err = c.decodeInTurn(compressed, limit+1, room.waiter(SmallBytes), func(r io.Reader) (err error) {
		small, err = io.ReadAll(io.LimitReader(r, SmallBytes))
		size = len(small)
		if err != nil || size < SmallBytes {
			return err
		}
		small = nil
		rest, err := io.Copy(io.Discard, r)
		size += int(rest)
		return err
	})
	room.Memory.Set(int64(cap(small)))
	if size > limit {
		err = ErrTooLarge
	}
	return small, size, err
}

// Extract is the second pass of Decompress. It returns the first size bytes of the content, which Measure has found. The
// only error is [memory.ErrShort].
func (c Coding) Extract(compressed []byte, size int, room Room) (content []byte, err error) {
	if err := room.Memory.Await(max(int64(size), room.Memory.Bytes()), room.Use); err != nil {
		return nil, err
	}
	err = c.decodeInTurn(compressed, size+1, room.waiter(size), func(r io.Reader) error {
		buffer := make([]byte, size)
		_, err := io.ReadFull(r, buffer)
		if err == nil {
			content = buffer
		}
		return err
	})
	if err == memory.ErrShort {
		return nil, err
	}
	return content, nil
}

// CopyResponse writes up to limit bytes of the content of a response in memory, as far as it can be decoded. It is for
// responses that decide a cost, so it waits for its turn however long that takes. The writer must not wait.
func (c Coding) CopyResponse(to io.Writer, compressed []byte, limit int, caller memory.Account) {
	owner, _ := caller.Owner()
	_ = c.decodeInTurn(compressed, limit, waiter{sender: service, owner: owner}, func(r io.Reader) error {
		_, err := io.CopyBuffer(to, r, make([]byte, 4<<10))
		return err
	})
}

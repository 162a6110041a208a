package transform

import (
	"errors"

	"golang.org/x/sync/semaphore"

	"sluice/internal/memory"
	"sluice/proxy/body"
	"sluice/proxy/wire/coding"
)

// While a response is changed, it is in memory two or three times. That work only computes, so when memory is short,
// large responses lose little by taking turns.
const (
	smallResponseBytes = 64 << 10 // needs no turn
	turnBytes          = 16 << 20 // of responses have their turn at once
)

var turns = semaphore.NewWeighted(turnBytes)

var errNotDecompressed = errors.New("the response cannot be decompressed")

// changeResponse replaces a complete body in a coding by the changed one, which is compressed only if it was in gzip.
func (c *bodyChanges) changeResponse(v *Values, b *body.Response, in coding.Coding) error {
	copies := b.Account().Reservation()
	defer copies.Release()
	room := coding.Room{Memory: &copies, Use: memory.Response}
	text, size, err := c.smallContent(b.Bytes(), in, room)
	if err == memory.ErrShort {
		return err
	}
	if err != nil {
		return errNotDecompressed
	}
	copyBytes := int64(size)
	isCompressed := len(text) < size
	if isCompressed {
		copyBytes *= 2
	}
	if size > smallResponseBytes && !copies.Resize(copyBytes, memory.Transfer) {
		// Nothing waits for room during its turn, because others wait for that.
		if err := copies.AwaitPart(1, int64(size-len(text)), memory.Response); err != nil {
			return err
		}
		turn := int64(min(size, turnBytes))
		if err := turns.Acquire(v.HTTP.Context(), turn); err != nil {
			return err
		}
		defer turns.Release(turn)
		copies.Set(copyBytes)
	}
	if isCompressed {
		text, err = in.Extract(b.Bytes(), size, room)
		if err != nil {
			return err
		}
	}
	changed, err := c.change(v, text)
	if err != nil {
		return err
	}
	if in == coding.Gzip {
		changed = coding.CompressGzip(changed)
	}
	copies.Release() // only changed remains, and Replace counts that
	return b.Replace(changed)
}

// smallContent returns the size of a body without its coding. It also returns that content, unless it is large and
// would have to be decompressed.
func (c *bodyChanges) smallContent(whole []byte, in coding.Coding, room coding.Room) ([]byte, int, error) {
	if in == coding.Identity {
		return whole, len(whole), nil
	}
	return in.Measure(whole, c.max, room)
}

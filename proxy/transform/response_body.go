package transform

import (
	"errors"

	"golang.org/x/sync/semaphore"

	"sluice/internal/memory"
	"sluice/proxy/body"
	"sluice/proxy/wire/coding"
)

// While a response is changed, it is in memory two or three times. That work only computes, so large responses lose
// nothing by taking turns.
const (
	smallResponseBytes = 64 << 10 // needs no turn
	changingBytes      = 16 << 20 // of responses are changed at once
)

var changing = semaphore.NewWeighted(changingBytes)

var errNotDecompressed = errors.New("the response cannot be decompressed")

// changeResponse replaces a complete body in a coding by the changed one, which is compressed only if it was in gzip.
func (c *bodyChanges) changeResponse(v *Values, b *body.Response, in coding.Coding) error {
	size := len(b.Bytes())
	if size <= smallResponseBytes {
		err := c.changeWithin(v, b, in, body.Limits{Size: min(c.max, smallResponseBytes)})
		if !errors.Is(err, body.ErrTooLarge) {
			return err
		}
	}
	if in != coding.Identity {
		size = c.max
	}
	turn := int64(min(size, changingBytes))
	if err := changing.Acquire(v.HTTP.Context(), turn); err != nil {
		return err
	}
	defer changing.Release(turn)
	err := c.changeWithin(v, b, in, body.Limits{Size: c.max, NoWait: true}) // others wait for this turn
	if errors.Is(err, body.ErrTooLarge) {
		return errNotDecompressed
	}
	return err
}

// changeWithin is changeResponse for a body whose content is within limits when it is decompressed.
func (c *bodyChanges) changeWithin(v *Values, b *body.Response, in coding.Coding, limits body.Limits) error {
	text := b.Bytes()
	if in != coding.Identity {
		var plain body.Response
		defer plain.Free()
		err := b.Decode(in, limits, &plain)
		if err == memory.ErrShort || err == body.ErrTooLarge {
			return err
		}
		if err != nil {
			return errNotDecompressed
		}
		text = plain.Bytes()
	}
	changed, err := c.change(v, text)
	if err != nil {
		return err
	}
	if in == coding.Gzip {
		changed = coding.CompressGzip(changed)
	}
	return b.Replace(changed)
}

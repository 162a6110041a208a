package upstream

import (
	"sync"

	"sluice/internal/memory"
)

// buffer is a pooled byte slice of one of a few sizes. The pools hold pointers to buffers, so that returning
// one does not allocate.
type buffer struct {
	b      []byte
	filled []byte // a message: the beginning of b, or a larger slice
	pool   *sync.Pool
	memory memory.Reservation
}

// The sizes are for a request head with a small body; a part of a stream; a part of a large request body; and a
// part of a large response body. Forwarding 100 KB took 15 % less CPU in parts of 128 KB than of 64 KB, and 256
// KB gained nothing more.
const (
	size4K   = 4 << 10
	size16K  = 16 << 10
	size64K  = 64 << 10
	size128K = 128 << 10
)

var (
	bufferSizes = [...]int{size4K, size16K, size64K, size128K}
	bufferPools [len(bufferSizes)]sync.Pool
)

// newBuffer returns a buffer of at least n bytes.
func newBuffer(n int) *buffer {
	for i, size := range &bufferSizes {
		if n > size {
			continue
		}
		if b, ok := bufferPools[i].Get().(*buffer); ok {
			return b
		}
		return &buffer{b: make([]byte, size), pool: &bufferPools[i]}
	}
	return &buffer{b: make([]byte, n)}
}

// newTransferBuffer returns a buffer for parts of a body, of up to n bytes. A slow client keeps it for long, so it has
// more than 16 KiB only if the account has room.
func newTransferBuffer(n int64, account memory.Account) *buffer {
	if n <= size16K {
		return newBuffer(size16K)
	}
	size := int64(size128K)
	if n <= size64K {
		size = size64K
	}
	reserved := account.Reservation()
	if !reserved.Resize(size, memory.Transfer) {
		return newBuffer(size16K)
	}
	b := newBuffer(int(size))
	b.memory = reserved
	return b
}

func (b *buffer) release() {
	b.memory.Release()
	b.filled = nil
	if b.pool != nil {
		b.pool.Put(b)
	}
}

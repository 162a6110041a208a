package upstream

import (
	"encoding/binary"
	"sync"
	"sync/atomic"
	"time"

	"sluice/internal/memory"
)

// An upstream can send one window of a response in each round trip, and the gateway must store what its client has not
// read. The transport has one size for all windows. So it is told the largest, while the upstream is told the smallest,
// and the frames between them are changed: a stream that is read quickly gets more, as far as the memory budget allows.
const (
	minWindow = 64 << 10
	maxWindow = 4 << 20

	// A window that is used up within growWithin may be what limits the stream, and grows. Each step costs a round
	// trip, so it grows by the factor growth, up to the declared length. Without one, it only doubles: the stream may
	// fall quiet at any time, and a window cannot be taken back then. A window that lasts for shrinkAfter is halved.
	growth      = 16
	growWithin  = 500 * time.Millisecond
	shrinkAfter = time.Second
)

// window is the receive window of one stream. windows.mu guards it.
type window struct {
	loan   memory.Reservation // what it has beyond minWindow
	excess int64              // of loan; it is taken back from the next updates
	read   int64              // bytes since began
	began  time.Time
	length atomic.Int64 // that the response declares, or -1; set without the lock

	stream uint32 // 0: it has not been opened
	closed bool
}

// update returns the increment that the upstream gets when n bytes have been read.
func (w *window) update(n int64, now time.Time) int64 {
	if w.began.IsZero() {
		w.began = now
	}
	w.read += n
	loan, took := w.loan.Bytes(), now.Sub(w.began)
	size := minWindow + loan
	if w.read >= size || took >= shrinkAfter {
		w.read, w.began = 0, now
		switch {
		case took >= shrinkAfter || w.loan.Account().Exceeds(memory.Transfer):
			w.excess = min(loan, size/2)
		case took < growWithin && w.grow(size):
			w.excess = 0
			return n + w.loan.Bytes() - loan
		}
	}
	taken := min(w.excess, n-1) // an increment of 0 is an error
	w.excess -= taken
	w.loan.Set(loan - taken)
	return n - taken
}

// grow makes a window of this size as large as the budget allows, and reports whether it has changed.
func (w *window) grow(size int64) bool {
	wanted := 2 * size
	if length := w.length.Load(); length > 0 {
		wanted = min(growth*size, length)
	}
	for larger := min(wanted, maxWindow); larger > size; larger /= 2 {
		if w.loan.Resize(larger-minWindow, memory.Transfer) {
			return true
		}
	}
	return false
}

// windows has the windows of a connection's streams. It is safe for concurrent use.
type windows struct {
	mu         sync.Mutex // guards the following
	byStream   map[uint32]*window
	lastOpened uint32
}

// noteHeaders is called for each HEADERS frame that the transport writes.
func (ws *windows) noteHeaders(stream uint32) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	ws.lastOpened = max(ws.lastOpened, stream)
}

// open makes w the window of the stream that was opened last. The transport calls WroteHeaders before it lets another
// stream write, and does not tell the number in any other way.
func (ws *windows) open(w *window) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	if w.closed || ws.byStream[ws.lastOpened] != nil {
		return
	}
	if ws.byStream == nil {
		ws.byStream = make(map[uint32]*window)
	}
	w.stream = ws.lastOpened
	ws.byStream[w.stream] = w
}

// close returns the loan of a stream whose response has been read or dropped.
func (ws *windows) close(w *window) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	delete(ws.byStream, w.stream)
	w.closed = true
	w.loan.Release()
}

// update changes the payload of a WINDOW_UPDATE frame that the transport writes.
func (ws *windows) update(stream uint32, payload []byte) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	if w := ws.byStream[stream]; w != nil {
		n := int64(binary.BigEndian.Uint32(payload))
		binary.BigEndian.PutUint32(payload, uint32(w.update(n, time.Now())))
	}
}

// Of RFC 9113 §6.5.
const (
	settingBytes         = 6
	settingInitialWindow = 4
	settingMaxFrameSize  = 5
)

// lowerSetting changes the payload of a SETTINGS frame, so that a setting has at most this value.
func lowerSetting(payload []byte, id uint16, most uint32) {
	for ; len(payload) >= settingBytes; payload = payload[settingBytes:] {
		if binary.BigEndian.Uint16(payload) == id && binary.BigEndian.Uint32(payload[2:]) > most {
			binary.BigEndian.PutUint32(payload[2:], most)
		}
	}
}

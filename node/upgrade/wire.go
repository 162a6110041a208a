package upgrade

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"syscall"

	"sluice/internal/fields"
	"sluice/internal/must"
)

// handoverProtocol is the version of the protocol on the handover socket. The package comment describes it.
const handoverProtocol = 1

// Kinds of messages.
const (
	msgHello    = 'h'
	msgPart     = 'p' // name with its length (1 byte), content
	msgReady    = 'r'
	msgWaits    = 'w' // the successor is not ready yet; has the reason
	msgGo       = 'g'
	msgAbort    = 'x' // the predecessor continues
	msgFailed   = 'f' // the successor has failed; has the reason
	msgRequest  = 'q'
	msgResponse = 'a'
	msgStreams  = 's'
	msgInFlight = 'i' // the predecessor's requests, by service and upstream
	msgAgain    = 'u' // another upgrade was requested
	msgEnd      = 'e' // the predecessor ends its streams now
	msgServes   = 'v' // the successor accepts connections, and the pid file and the service manager know it
	msgStops    = 'z' // the successor stops, so the node is not ready
	msgHurry    = 'y' // another upgrade waits for the predecessor's end
)

// maxMessage bounds a message. Larger parts must be sent in several messages.
const maxMessage = 256 << 20

// hello is the predecessor's first message.
type hello struct {
	Protocol   int    `json:"protocol"`
	Generation int    `json:"generation"`
	PID        int    `json:"pid"`
	Version    string `json:"version"`
	DataDir    string `json:"data_dir"` // absolute
}

// introduction is what the successor sends when it is ready.
type introduction struct {
	PID     int      `json:"pid"`
	Version string   `json:"version"`
	Parts   []string `json:"parts,omitempty"` // that it knows; a predecessor of 0.11.0 reads them
	Hurries bool     `json:"hurries"`         // it sends msgHurry
}

// errAborted is returned when the predecessor has decided to continue.
var errAborted = errors.New("the predecessor goes on by itself")

// wire sends and receives messages: kind (1 byte), length (4), content. Only one goroutine may receive;
// several may send.
type wire struct {
	conn net.Conn
	mu   sync.Mutex // guards sending
}

// SocketPair returns a connection, and its other end for a child process.
func SocketPair() (net.Conn, *os.File, error) {
	fds, err := privateSocketPair()
	if err != nil {
		return nil, nil, fmt.Errorf("make a socket pair: %w", err)
	}
	ours, other := os.NewFile(uintptr(fds[0]), "ours"), os.NewFile(uintptr(fds[1]), "other")
	defer ours.Close()
	conn, err := net.FileConn(ours)
	if err != nil {
		other.Close()
		return nil, nil, fmt.Errorf("open a socket pair: %w", err)
	}
	return conn, other, nil
}

// privateSocketPair returns sockets that no child process inherits: its copy would keep them open. macOS has no
// SOCK_CLOEXEC, so the lock keeps children from starting until the flag is set.
func privateSocketPair() ([2]int, error) {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	fds, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
	if err != nil {
		return fds, err
	}
	syscall.CloseOnExec(fds[0])
	syscall.CloseOnExec(fds[1])
	return fds, nil
}

// newWire returns a wire for the socket f, and closes f.
func newWire(f *os.File) (*wire, error) {
	defer f.Close()
	conn, err := net.FileConn(f)
	if err != nil {
		return nil, fmt.Errorf("open the handover socket: %w", err)
	}
	return &wire{conn: conn}, nil
}

func (w *wire) send(kind byte, content []byte) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	head := binary.BigEndian.AppendUint32([]byte{kind}, uint32(len(content)))
	_, err := (&net.Buffers{head, content}).WriteTo(w.conn)
	return err
}

// closeRead makes receive end with an error once it has returned what has already arrived.
func (w *wire) closeRead() {
	if socket, ok := w.conn.(*net.UnixConn); !ok || socket.CloseRead() != nil {
		_ = w.conn.Close() // that ends receive, too
	}
}

func (w *wire) sendJSON(kind byte, v any) error { return w.send(kind, must.JSON(v)) }

// sendPart sends a piece of the part called name.
func (w *wire) sendPart(name string, content []byte) error {
	return w.send(msgPart, append(fields.AppendText(nil, name), content...))
}

func (w *wire) receive() (kind byte, content []byte, err error) {
	var head [5]byte
	if _, err := io.ReadFull(w.conn, head[:]); err != nil {
		return 0, nil, err
	}
	n := binary.BigEndian.Uint32(head[1:])
	if n > maxMessage {
		return 0, nil, fmt.Errorf("a message of %d bytes on the handover socket", n)
	}
	content = make([]byte, n)
	_, err = io.ReadFull(w.conn, content)
	return head[0], content, err
}

// parts reads messages until ready, and calls take for each part.
func (w *wire) parts(take func(name string, piece []byte) error) error {
	for {
		switch kind, content, err := w.receive(); {
		case err != nil:
			return fmt.Errorf("read from the predecessor: %w", err)
		case kind == msgReady:
			return nil
		case kind == msgAbort:
			return errAborted
		case kind != msgPart:
			return fmt.Errorf("unexpected message %q from the predecessor", kind)
		default:
			if err := takePart(content, take); err != nil {
				return err
			}
		}
	}
}

// takePart calls take with what sendPart has sent.
func takePart(content []byte, take func(name string, piece []byte) error) error {
	r := fields.Of(content)
	if name := r.Text(); !r.Bad() {
		return take(name, r.Rest())
	}
	return errors.New("malformed part of the predecessor's state")
}

package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"time"

	"golang.org/x/sys/unix"
)

// pastePause is how long a terminal must be quiet before a paste counts as complete.
const pastePause = 100 * time.Millisecond

// readPasted reads a secret from a terminal without echo, up to an empty line or Ctrl-D. It keeps the first limit
// bytes. It restores the terminal after a signal, too, and leaves no input there for the shell to run.
func readPasted(ctx context.Context, terminal *os.File, out io.Writer, prompt string, limit int) ([]byte, error) {
	// Ctrl-Z also ends it, because the shell would turn the echo on before it lets the program continue.
	ctx, stop := signal.NotifyContext(ctx, unix.SIGINT, unix.SIGQUIT, unix.SIGTSTP, unix.SIGTERM, unix.SIGHUP)
	defer stop()
	fd := int(terminal.Fd())
	was, err := unix.IoctlGetTermios(fd, getTerminal)
	if err != nil {
		return nil, err
	}
	now := *was
	now.Lflag &^= unix.ECHO | unix.ICANON // in canonical mode, Linux cuts a line at 4,096 bytes, and macOS at 1,024
	now.Iflag &^= unix.ICRNL              // or CR LF would be an empty line
	now.Cc[unix.VMIN] = 1
	now.Cc[unix.VTIME] = 0
	if err := unix.IoctlSetTermios(fd, setTerminal, &now); err != nil {
		return nil, err
	}
	defer unix.IoctlSetTermios(fd, flushAndSetTerminal, was) // it fails only if the terminal is gone
	fmt.Fprintln(out, prompt)

	p := paste{limit: limit, endOfFile: was.Cc[unix.VEOF]}
	buffer := make([]byte, 4096)
	for ctx.Err() == nil {
		n, err := readOrPause(fd, buffer)
		switch {
		case errors.Is(err, unix.EINTR):
		case err != nil:
			return nil, err
		case n == 0 && p.complete():
			return p.text, nil
		default:
			p.add(buffer[:n])
		}
	}
	return nil, ctx.Err()
}

// readOrPause reads what a terminal has. It returns 0 if that was nothing for [pastePause].
func readOrPause(fd int, buffer []byte) (int, error) {
	var readable unix.FdSet
	readable.Set(fd)
	pause := unix.NsecToTimeval(pastePause.Nanoseconds())
	ready, err := unix.Select(fd+1, &readable, nil, nil, &pause) // poll(2) does not work for terminals on macOS
	if ready <= 0 {
		return 0, err
	}
	n, err := unix.Read(fd, buffer)
	if n == 0 && err == nil {
		return 0, io.EOF
	}
	return n, err
}

// paste is the input of a terminal so far.
type paste struct {
	limit     int
	endOfFile byte // Ctrl-D

	text     []byte // without line ends
	lineEnds int    // since the last visible character
	afterCR  bool
	closed   bool
}

func (p *paste) add(input []byte) {
	for _, c := range input {
		switch {
		case c == p.endOfFile:
			p.closed = true
		case c == '\n' && p.afterCR:
		case c == '\n', c == '\r':
			p.lineEnds++
		case c > ' ':
			p.lineEnds = 0
			fallthrough
		default:
			if len(p.text) < p.limit {
				p.text = append(p.text, c)
			}
		}
		p.afterCR = c == '\r'
	}
}

// complete reports whether the input may end here. Empty lines before the text do not end it, because the text would
// then go to the shell.
func (p *paste) complete() bool {
	return p.closed || p.lineEnds >= 2 && len(bytes.TrimSpace(p.text)) > 0
}

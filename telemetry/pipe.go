package telemetry

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"

	"golang.org/x/sys/unix"
)

// pipe is an output that is neither rotated nor reopened: standard output.
type pipe struct {
	w     io.WriteCloser
	chunk int // maximum length of one write
	torn  bool
}

// openPipe returns an output that writes to the same file or pipe as f; f stays open. It uses a descriptor of
// its own: when the reader has gone, a write to descriptor 1 or 2 ends a Go process by SIGPIPE, but a write
// to any other is only an error.
func openPipe(f *os.File, maxLine int) (*pipe, error) {
	fd, err := unix.FcntlInt(f.Fd(), unix.F_DUPFD_CLOEXEC, 3)
	if err != nil {
		return nil, fmt.Errorf("duplicate %s: %w", f.Name(), err)
	}
	s := &pipe{w: os.NewFile(uintptr(fd), f.Name()), chunk: max(batchSize, maxLine)}
	if info, err := f.Stat(); err == nil && !info.Mode().IsRegular() {
		// Two generations share the pipe during an upgrade, and only writes of at most PIPE_BUF are never
		// mixed.
		s.chunk = maxLine
	}
	return s, nil
}

func (p *pipe) write(lines []byte) (int, error) {
	return writeLines(p.w, lines, p.chunk, &p.torn)
}

func (p *pipe) idle() error           { return nil }
func (p *pipe) sweep(context.Context) {}
func (p *pipe) close() error          { return p.w.Close() }

// writeLines writes whole lines in pieces of at most chunk bytes, each of which ends with a line; chunk is at
// least MaxLine. It returns the number of bytes written up to the end of a line. When an error cuts a line,
// *torn is set. The next call then ends that line first, so that no other line is damaged.
func writeLines(w io.Writer, lines []byte, chunk int, torn *bool) (int, error) {
	if *torn {
		if _, err := w.Write([]byte{'\n'}); err != nil {
			return 0, err
		}
		*torn = false
	}
	done := 0
	for done < len(lines) {
		piece := lines[done:]
		if len(piece) > chunk {
			piece = piece[:bytes.LastIndexByte(piece[:chunk], '\n')+1]
		}
		n, err := w.Write(piece)
		if err != nil {
			whole := bytes.LastIndexByte(piece[:n], '\n') + 1
			*torn = n > whole
			return done + whole, err
		}
		done += len(piece)
	}
	return done, nil
}

package mcp

import (
	"bytes"
	"io"
	"net/http"

	"sluice/internal/memory"
	"sluice/proxy/body"
)

// eventFilter filters the lists in an event stream (HTML, "Server-sent events", §9.2.6). It holds the data of an event
// until that ends, and passes all other lines at once. It implements [body.ResponseFilter].
type eventFilter struct {
	exchange *Exchange
	client   io.Writer
	sent     int64

	line    []byte // that has not ended yet
	data    []byte // of the event, with a line feed after each line
	afterCR bool   // the last line has ended with a carriage return, which a line feed may follow
	memory  memory.Reservation
}

// Begin implements [body.ResponseFilter].
func (f *eventFilter) Begin(client io.Writer) { f.client = client }

// Write implements io.Writer.
func (f *eventFilter) Write(p []byte) (int, error) {
	for rest := p; len(rest) > 0; {
		skip := f.afterCR && rest[0] == '\n'
		f.afterCR = false
		if skip {
			rest = rest[1:]
			continue
		}
		end := bytes.IndexAny(rest, "\r\n")
		if end < 0 {
			return len(p), f.hold(rest)
		}
		if err := f.hold(rest[:end]); err != nil {
			return 0, err
		}
		if err := f.endLine(); err != nil {
			return 0, err
		}
		f.afterCR = rest[end] == '\r'
		rest = rest[end+1:]
	}
	return len(p), nil
}

// copies is how often an event may be in memory: as lines, as data, filtered, and framed again.
const copies = 4

// hold adds a part to the line.
func (f *eventFilter) hold(part []byte) error {
	size := len(f.data) + len(f.line) + len(part)
	if size > maxListBytes {
		return &UnreadableList{body.ErrTooLarge}
	}
	if err := f.memory.Await(int64(copies*size), memory.Response); err != nil {
		return err
	}
	f.line = append(f.line, part...)
	return nil
}

const byteOrderMark = "\xef\xbb\xbf"

func (f *eventFilter) endLine() error {
	line := f.line
	f.line = nil
	for bytes.HasPrefix(line, []byte(byteOrderMark)) {
		line = line[len(byteOrderMark):]
	}
	if len(line) == 0 {
		return f.endEvent()
	}
	field, content, _ := bytes.Cut(line, []byte(":"))
	if string(field) != "data" {
		return f.send(append(line, '\n'))
	}
	f.data = append(f.data, bytes.TrimPrefix(content, []byte(" "))...)
	f.data = append(f.data, '\n')
	return nil
}

func (f *eventFilter) endEvent() error {
	defer f.memory.Release()
	data := f.data
	f.data = nil
	if len(bytes.TrimSpace(data)) > 0 {
		data = append(f.filter(data), '\n')
	}
	var out []byte
	for line := range bytes.Lines(data) {
		out = append(append(out, "data: "...), line...)
	}
	return f.send(append(out, '\n'))
}

// filter returns the data that the client gets. In place of a message that is unreadable, that is an error for the
// request, which would else wait for ever; or nothing, in the stream of a GET.
func (f *eventFilter) filter(data []byte) []byte {
	x := f.exchange
	filtered, err := x.filterMessage(data)
	if err == nil {
		return filtered
	}
	rej := (&UnreadableList{err}).Rejection()
	x.Record.Error = rej.Cause.Error()
	if x.message.id == "" {
		return nil
	}
	return x.message.errorReply(rej.Code.Status, explain(rej, x.Record.RequestID, ""), nil)
}

func (f *eventFilter) send(text []byte) error {
	n, err := f.client.Write(text)
	f.sent += int64(n)
	return err
}

// FlushError sends what the client's writer holds.
func (f *eventFilter) FlushError() error {
	if w, ok := f.client.(http.ResponseWriter); ok {
		return http.NewResponseController(w).Flush()
	}
	return nil
}

// End implements [body.ResponseFilter]. Some clients use a last event that lacks its empty line, so it gets one.
func (f *eventFilter) End(err error) (int64, error) {
	defer f.memory.Release()
	if err == nil && len(f.line) > 0 {
		err = f.endLine()
	}
	if err == nil && len(f.data) > 0 {
		err = f.endEvent()
	}
	return f.sent, err
}

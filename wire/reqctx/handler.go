package reqctx

import (
	"errors"
	"io"
	"net/http"
	"runtime"
)

// Reporter reports the panic of a handler. It is an interface, because a method value would be allocated each time.
type Reporter interface {
	Panicked(cause any, stack []byte)
}

// Call calls a handler. It reports whether the handler returned normally. A panic goes to the reporter, unless it is
// http.ErrAbortHandler.
func Call(h http.Handler, w http.ResponseWriter, r *http.Request, to Reporter) (returned bool) {
	defer func() {
		if returned {
			return
		}
		cause := recover()
		if err, ok := cause.(error); ok && errors.Is(err, http.ErrAbortHandler) {
			return
		}
		stack := make([]byte, 64<<10)
		to.Panicked(cause, stack[:runtime.Stack(stack, false)])
	}()
	h.ServeHTTP(w, r)
	return true
}

// Copy copies src to w through buf, and writes what each read returns.
func Copy(w io.Writer, src io.Reader, buf []byte) (n int64, err error) {
	for {
		k, readErr := src.Read(buf)
		if k > 0 {
			m, err := w.Write(buf[:k])
			n += int64(m)
			if err != nil {
				return n, err
			}
		}
		if readErr == io.EOF {
			return n, nil
		}
		if readErr != nil {
			return n, readErr
		}
	}
}

package telemetry

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"testing"
	"testing/synctest"
	"time"
)

func TestALogQueueNeverWaitsAndCountsWhatItDrops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const lines, lineBytes = 1500, 1 << 10
		r, w := io.Pipe()
		q := &LogQueue{to: w}
		for i := range lines {
			fmt.Fprintf(q, "%*d\n", lineBytes-1, i)
		}
		stalled, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if q.Flush(stalled) == nil {
			t.Error("Flush succeeds while nobody reads")
		}
		go func() { w.CloseWithError(q.Flush(t.Context())) }()
		read := 0
		for s := bufio.NewScanner(r); s.Scan(); read++ {
			if s.Text() != fmt.Sprintf("%*d", lineBytes-1, read) {
				t.Fatalf("line %d is out of order", read)
			}
		}
		q.Collect(func(_ string, dropped float64, _ ...string) {
			if read != 1024 || dropped != lines-1024 {
				t.Errorf("%d lines were written and %v dropped, want 1 MiB and the rest", read, dropped)
			}
		})
	})
}

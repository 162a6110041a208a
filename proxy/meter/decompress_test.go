package meter

import (
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"net/http"
	"runtime"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"sluice/internal/memory"
)

func TestAShortageOfMemoryDoesNotChangeACost(t *testing.T) {
	for _, coding := range []string{"gzip", "deflate", "zstd", "br"} {
		for _, size := range []int{100, 2 * maxKept} {
			noise := make([]byte, size)
			rand.NewChaCha8([32]byte{}).Read(noise)
			body := pack(coding, `{"id":"`+hex.EncodeToString(noise)+`","usage":{"input_tokens":3,"output_tokens":4}}`, false)
			for _, room := range []struct{ size, taken int64 }{{1 << 30, 0}, {1 << 20, 0}, {1 << 30, 1 << 31}} {
				t.Run(fmt.Sprint(coding, size, room), func(t *testing.T) {
					runtime.GC() // drops idle decoders of zstd, whose channels must not enter or leave a bubble
					defer runtime.GC()
					synctest.Test(t, func(t *testing.T) { checkCostWithBudget(t, coding, body, room.size, room.taken) })
				})
			}
		}
	}
}

func checkCostWithBudget(t *testing.T, coding string, body []byte, size, taken int64) {
	var budget memory.Budget
	budget.SetMaxSize(size)
	other := budget.Account(1, memory.Tenant).Reservation()
	other.Set(taken)
	r := New(&byPlace).Begin(Request{Method: http.MethodPost, Memory: budget.Account(2, memory.Tenant)})
	w := r.Head(http.StatusOK, http.Header{"Content-Encoding": {coding}})
	began := time.Now()
	for part := range slices.Chunk(body, 32<<10) {
		w.Write(part)
	}
	isSmall, isShort := len(body) < maxKept, taken > 0
	if waited := time.Since(began); waited > 0 && (isSmall || !isShort) {
		t.Errorf("the response has waited for %v", waited)
	}
	held := budget.Stats().UsedBytes - taken
	holdsWindow := held > 3<<20 // the least that Brotli or zstd reserves
	if held == 0 || (holdsWindow && (isSmall || isShort)) {
		t.Errorf("the response holds %d bytes", held)
	}
	if got := r.End(Outcome{Sent: true, Complete: true}); got.Amount != 3_000_000_004 || got.Estimated {
		t.Errorf("the cost is %+v, want 3 tokens of input and 4 of output", got)
	}
	if left := budget.Stats().UsedBytes - taken; left != 0 {
		t.Errorf("%d bytes stay reserved", left)
	}
}

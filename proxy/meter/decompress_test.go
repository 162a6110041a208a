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

	"sluice/conf"
	"sluice/internal/memory"
	"sluice/internal/testkit/long"
	"sluice/internal/testkit/race"
)

func TestAShortageOfMemoryDoesNotChangeACost(t *testing.T) {
	long.Test(t)
	race.Skip(t)
	for _, coding := range []string{"gzip", "deflate", "zstd", "br"} {
		for _, size := range []int{100, alwaysKept + 50_000, maxKept + 50_000} {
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

func TestAResponseIsDecodedBeforeItsLastPartPasses(t *testing.T) {
	body := pack("br", `{"count":7}`, false)
	r := New(&conf.Cost{From: "json:count"}).Begin(Request{})
	defer r.End(Outcome{})
	r.Head(http.StatusOK, http.Header{"Content-Encoding": {"br"}, "Content-Length": {fmt.Sprint(len(body))}}).Write(body)
	if steps, ok := r.Said(); steps != 7 || !ok {
		t.Errorf("the cost is %d, known: %v; want 7", steps, ok)
	}
}

func TestResponsesPassInTurnWhenTheBudgetIsFull(t *testing.T) {
	noise := make([]byte, 2*alwaysKept)
	rand.NewChaCha8([32]byte{}).Read(noise)
	body := pack("br", string(noise), false)
	synctest.Test(t, func(t *testing.T) {
		var budget memory.Budget
		budget.SetMaxSize(1 << 30)
		other := budget.Account(1, memory.Tenant).Reservation()
		other.Set(1 << 31)
		for range 2 {
			r := New(&byPlace).Begin(Request{Method: http.MethodPost, Memory: budget.Account(2, memory.Tenant)})
			w := r.Head(http.StatusOK, http.Header{"Content-Encoding": {"br"}})
			began := time.Now()
			for part := range slices.Chunk(body, 32<<10) {
				w.Write(part)
			}
			r.End(Outcome{Sent: true, Complete: true})
			if waited := time.Since(began); waited > 8*time.Second {
				t.Errorf("the response has waited for %v, want one wait of at most 8 s", waited)
			}
		}
	})
}

func checkCostWithBudget(t *testing.T, coding string, body []byte, size, taken int64) {
	var budget memory.Budget
	budget.SetMaxSize(size)
	other := budget.Account(1, memory.Tenant).Reservation()
	other.TakeSpare(taken)
	r := New(&byPlace).Begin(Request{Method: http.MethodPost, Memory: budget.Account(2, memory.Tenant)})
	w := r.Head(http.StatusOK, http.Header{"Content-Encoding": {coding}})
	began := time.Now()
	for part := range slices.Chunk(body, 32<<10) {
		w.Write(part)
	}
	isShort := taken > 0
	if waited := time.Since(began); waited > 0 && (len(body) < alwaysKept || !isShort) {
		t.Errorf("the response has waited for %v", waited)
	}
	held := budget.Stats().UsedBytes - taken
	holdsWindow := held > max(2*int64(len(body)), 1<<20)
	if held == 0 || (holdsWindow && (len(body) < alwaysKept || isShort)) {
		t.Errorf("the response holds %d bytes", held)
	}
	if got := r.End(Outcome{Sent: true, Complete: true}); got.Amount != 3_000_000_004 || got.Estimated {
		t.Errorf("the cost is %+v, want 3 tokens of input and 4 of output", got)
	}
	if left := budget.Stats().UsedBytes - taken; left != 0 {
		t.Errorf("%d bytes stay reserved", left)
	}
}

func TestAWatchWithoutADecoderSeesEachEventOnceAndTheFirstAtOnce(t *testing.T) {
	const events = 300
	for _, roomFrom := range []int{0, 1, 100, events} { // the event from which a decoder fits
		var budget memory.Budget
		budget.SetMaxSize(1 << 30)
		other := budget.Account(1, memory.Tenant).Reservation()
		other.Set(1 << 29)
		var w Watch
		var seen, want []string
		h := http.Header{"Content-Encoding": {"zstd"}}
		w.Begin(h, budget.Account(2, memory.Tenant), func(v Value) { seen = append(seen, string(v.Text())) }, func(Event) {})
		packer := packers["zstd"](&w)
		for i := range events {
			if i == roomFrom {
				other.Release()
			}
			fmt.Fprintf(packer, "data: {\"n\":%d}\n\n", i)
			packer.(interface{ Flush() error }).Flush()
			want = append(want, fmt.Sprint(i))
			if len(seen) == 0 {
				t.Fatalf("with room from event %d, the first has not been seen", roomFrom)
			}
		}
		packer.Close()
		w.End()
		if !slices.Equal(seen, want) {
			t.Errorf("with room from event %d, got %v, want 0 to %d", roomFrom, seen, events-1)
		}
	}
}

func TestDecodersOfSlowClientsLeaveRoomForUploads(t *testing.T) {
	var budget memory.Budget
	budget.SetMaxSize(320 << 20)
	for tenant := range uint64(200) {
		decoder := budget.Account(tenant, memory.Tenant).Reservation()
		decoder.Resize(3<<20, memory.Decoder)
	}
	for _, class := range []memory.Class{memory.Anonymous, memory.Tenant} {
		upload := budget.Account(999, class).Reservation()
		if !upload.Resize(10<<20, memory.Required) {
			t.Errorf("an upload of class %v has no room beside %d bytes", class, budget.Stats().UsedBytes)
		}
		upload.Release()
	}
}

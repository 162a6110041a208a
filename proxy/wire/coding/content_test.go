package coding

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"runtime"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/andybalholm/brotli"

	"sluice/internal/memory"
	"sluice/internal/testkit/race"
)

func anyRoom() Room { return Room{Memory: new(memory.Reservation)} }

func inBrotli(content []byte, windowBits int) []byte {
	var b bytes.Buffer
	w := brotli.NewWriterOptions(&b, brotli.WriterOptions{Quality: 5, LGWin: windowBits})
	w.Write(content)
	w.Close()
	return b.Bytes()
}

// The content repeats its beginning at its end, and has words of Brotli's dictionary, whose codes depend on the window.
func TestANarrowerWindowGivesTheSameContent(t *testing.T) {
	race.Skip(t)
	rnd := rand.New(rand.NewPCG(1, 2))
	for range 40 {
		content := make([]byte, 1<<(16+rnd.IntN(4))+rnd.IntN(48)-32)
		for i := range 200 {
			content[i] = byte(rnd.Uint32())
		}
		copy(content[len(content)-300:], " the information about international development and government ")
		copy(content[len(content)-8-rnd.IntN(100):], content[:200])
		windowBits := 16 + rnd.IntN(9)
		compressed := inBrotli(content, windowBits)
		if got, err := Brotli.Decompress(compressed, len(content), anyRoom()); !bytes.Equal(got, content) {
			t.Fatalf("%d bytes, window of %d bits: got %d other bytes and %v", len(content), windowBits, len(got), err)
		}
		limit := 1 + rnd.IntN(len(content))
		if got, _ := Brotli.DecompressPrefix(compressed, limit, anyRoom()); !bytes.Equal(got, content[:limit]) {
			t.Fatalf("%d of %d bytes, window of %d bits: got %d other bytes", limit, len(content), windowBits, len(got))
		}
	}
}

func TestABodyAboveTheLimitDoesNotGetItsWindow(t *testing.T) {
	race.Skip(t)
	compressed := inBrotli(make([]byte, 16<<20), 24)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err := Brotli.Decompress(compressed, 512<<10, anyRoom())
	runtime.ReadMemStats(&after)
	if allocated := after.TotalAlloc - before.TotalAlloc; err != ErrTooLarge || allocated > 2<<20 {
		t.Errorf("got %v after allocating %d bytes, want ErrTooLarge and at most 2 MiB", err, allocated)
	}
}

func TestContentCountsAgainstTheBudget(t *testing.T) {
	var budget memory.Budget
	budget.SetMaxSize(4 << 20)
	for size, want := range map[int]error{100: nil, SmallBytes: nil, 500 << 10: nil, 3 << 20: memory.ErrShort} {
		held := budget.Account(1, memory.Tenant).Reservation()
		content, err := Gzip.Decompress(CompressGzip(make([]byte, size)), 4<<20, Room{&held, memory.Detect})
		if used := budget.Stats().UsedBytes; err != want || used != int64(cap(content)) {
			t.Errorf("%d bytes: got %v, want %v; %d bytes are reserved for %d", size, err, want, used, cap(content))
		}
		held.Release()
	}
}

func TestOneTenantLeavesTurnsForTheOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		size := turnBytes() / 4
		var busy sync.WaitGroup
		defer busy.Wait()
		for range 100 {
			busy.Go(func() {
				slow, _ := waiter{owner: 1, sender: tenant}.takeTurn(Brotli, size)
				time.Sleep(time.Second)
				slow.end()
			})
		}
		synctest.Wait()
		other, err := waiter{owner: 2, sender: tenant, patience: time.Millisecond}.takeTurn(Brotli, size)
		if err != nil {
			t.Fatalf("another tenant got %v", err)
		}
		other.end()
	})
}

func TestStrangersWaitForTheirTurnAndDelayNobodyElse(t *testing.T) {
	compressed := inBrotli([]byte("content"), 16)
	synctest.Test(t, func(t *testing.T) {
		decode := func(c Coding, body []byte, class memory.Class) error {
			held := (*memory.Budget)(nil).Account(1, class).Reservation()
			_, err := c.Decompress(body, 100, Room{&held, memory.Required})
			return err
		}
		all, _ := waiter{sender: anonymous}.takeTurn(Brotli, turnBytes())
		if err := decode(Brotli, compressed, memory.Anonymous); err != memory.ErrShort {
			t.Errorf("without a turn: got %v, want ErrShort", err)
		}
		ofTenant := decode(Brotli, compressed, memory.Tenant)
		inGzip := decode(Gzip, CompressGzip([]byte("content")), memory.Anonymous)
		var response strings.Builder
		Brotli.CopyResponse(&response, compressed, 100, memory.Account{})
		if err := errors.Join(ofTenant, inGzip); err != nil || response.String() != "content" {
			t.Errorf("the others got %v and %q", err, response.String())
		}
		waiting := make(chan error)
		go func() { waiting <- decode(Brotli, compressed, memory.Anonymous) }()
		synctest.Wait()
		all.end()
		if err := <-waiting; err != nil {
			t.Errorf("after the turn has ended: %v", err)
		}
	})
}

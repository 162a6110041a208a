package connlimit

import (
	"testing"
	"time"
)

func TestAnOwnerHasThreeQuartersOfWhatTheOthersLeave(t *testing.T) {
	var pool Pool
	fill := func(owner string) (n int) {
		for {
			if _, ok := pool.Share(owner, 1600).acquire(); !ok {
				return n
			}
			n++
		}
	}
	if a, b, c := fill("a"), fill("b"), fill("c"); a != 1200 || b != 300 || c != 75 {
		t.Errorf("the owners have %d, %d and %d connections, want 1200, 300 and 75", a, b, c)
	}
	for range 1200 {
		pool.Share("a", 1600).release()
	}
	if more := fill("c"); more != 900 {
		t.Errorf("after the flood, c gets %d more, want 900", more)
	}
}

func TestConnectionsCountForTheirShareUntilTheyEnd(t *testing.T) {
	var pool Pool
	addr, _, told := serve(t, Rules{Share: pool.Share("a", 2)})
	first, _ := greet(t, addr, "")
	if _, name := greet(t, addr, ""); name != "" {
		t.Errorf("a second connection is admitted: %s", name)
	}
	if r := <-told; r.Reason != TooMany || r.Limit != 1 {
		t.Errorf("reported %+v", r)
	}
	first.Close()
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); { // until the server has noticed the end
		if _, name := greet(t, addr, ""); name != "" {
			return
		}
	}
	t.Error("a connection that ended still counts")
}

package memory

import "testing"

// crowded returns the load of a process with a limit of 400 MiB and many clients.
func crowded(percent int64) Load {
	return Load{LimitBytes: 400 * mebibyte, RestBytes: percent * 4 * mebibyte, Goroutines: 5000, Confirmed: true}
}

// admit lets requests in until one is rejected, and returns their number.
func admit(a Account) (n int) {
	for ; n < 10_000; n++ {
		if _, ok := a.Admit(false); !ok {
			break
		}
	}
	return n
}

func TestLoadIsShedOnlyWhileTrafficFillsLiveMemory(t *testing.T) {
	estimated := func(l Load) Load { l.Confirmed = false; return l }
	idle := func(l Load) Load { l.Goroutines = 100; return l }
	b := newBudget(64 * mebibyte)
	for _, c := range []struct {
		what string
		load Load
		want bool
	}{
		{"below the line", crowded(84), false},
		{"an estimate", estimated(crowded(95)), false},
		{"above the line", crowded(86), true},
		{"an estimate afterwards", estimated(crowded(86)), true},
		{"below the line again", crowded(84), false},
		{"an estimate above the limit", estimated(crowded(101)), true},
		{"the crowd has left", idle(crowded(90)), false},
	} {
		b.Observe(c.load)
		if b.Sheds() != c.want {
			t.Errorf("%s: shedding is %v", c.what, b.Sheds())
		}
	}
}

func TestLoadSheddingSparesQuietTenants(t *testing.T) {
	b := newBudget(64 * mebibyte)
	b.Observe(crowded(88))
	for i := range uint64(5000) {
		if n := admit(b.Account(i, Class(i%2))); n == 0 || n > 20 {
			t.Fatalf("busy owner %d got %d requests in, want 1 to 20", i, n)
		}
	}
	quiet, stranger := b.Account(1<<40, Tenant), b.Account(1<<41, Anonymous)
	if _, ok := quiet.Admit(true); ok {
		t.Error("a request that stays is admitted")
	}
	for _, c := range []struct {
		percent          int64
		quiet, anonymous bool
	}{{88, true, true}, {91, true, false}, {109, true, false}, {111, false, false}, {50, true, true}} {
		b.Observe(crowded(c.percent))
		for a, want := range map[Account]bool{quiet: c.quiet, stranger: c.anonymous} {
			for range 100 {
				permit, ok := a.Admit(false)
				if ok != want {
					t.Fatalf("at %d %%, a request of class %d is admitted: %v", c.percent, a.class, ok)
				}
				permit.Release()
			}
		}
	}
}

// Idle connections, or a configuration above a soft limit, may fill the memory. Rejecting every request frees nothing.
func TestAFullNodeStillServesSomeRequests(t *testing.T) {
	b := newBudget(64 * mebibyte)
	b.Observe(crowded(200))
	if n := admit(address(b, 1)); n < 10 || n > 20 {
		t.Errorf("%d requests get in, want 10 to 20", n)
	}
}

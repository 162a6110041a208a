package midnight

import (
	"testing"
	"testing/synctest"
	"time"
)

// The clock of a bubble begins at midnight UTC.
func TestATestBeginsWhenItCanEndOnTheSameDay(t *testing.T) {
	tokyo := time.FixedZone("JST", 9*3600)
	for at, want := range map[string]string{
		"0s": "00:00:00", "23h58m": "23:58:00", "23h59m30s": "00:00:01", "14h58m": "14:58:00", "14h59m30s": "15:00:01",
	} {
		t.Run(at, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d, err := time.ParseDuration(at)
				if err != nil {
					t.Fatal(err)
				}
				time.Sleep(d)
				Avoid(t, time.Minute, tokyo)
				if got := time.Now().UTC().Format(time.TimeOnly); got != want {
					t.Errorf("the test begins at %s, want %s", got, want)
				}
			})
		})
	}
}

func TestNoTestIsPausedHalfWay(t *testing.T) {
	Avoid(t, 0)
	callLate := func(t *testing.T) {
		time.Sleep(24*time.Hour - time.Second)
		before := time.Now()
		Avoid(t, time.Minute)
		if waited := time.Since(before); waited != 0 {
			t.Errorf("a later call has waited for %v", waited)
		}
	}
	synctest.Test(t, callLate)
	t.Run("subtest", func(t *testing.T) { synctest.Test(t, callLate) })
}

package crs

import (
	"sync"
	"testing"
)

// The exclusions of one request never affect another, whatever the rule excludes itself. The race detector would
// notice if the engine wrote both to the same memory.
func TestExceptionsOfRequestsAtOnce(t *testing.T) {
	e, err := withRules(t, `SecRule ARGS|!ARGS:a|!ARGS:b|!ARGS:c "@contains evil" "id:1,phase:2,deny"`)
	if err != nil {
		t.Fatal(err)
	}
	var group sync.WaitGroup
	for _, argument := range []string{"x", "y"} {
		set := &Settings{Threshold: 5, Limits: DefaultLimits, Exceptions: e.Except([]Exception{{Rule: 1, Argument: argument}})}
		group.Go(func() {
			for range 100 {
				for target, want := range map[string]bool{"/?z=evil": true, "/?z=evil&" + argument + "=evil": true, "/?" + argument + "=evil": false, "/?a=evil": false} {
					if v := e.Inspect(get(target), set); v.Refused != want {
						t.Errorf("without %s, %s is refused: %v", argument, target, v.Refused)
					}
				}
			}
		})
	}
	group.Wait()
}

package quota

import (
	"os"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sluice/internal/must"
)

// Another key would refill a quota, and another revision would let an old limit win in a cluster of two versions. The
// file has what the code of release 0.5.0 charges for the same generated tenants, at the time at which a bubble begins.
func TestLimitsHaveTheKeysSizesAndRevisionsOfTheLastRelease(t *testing.T) {
	released := strings.Split(strings.TrimSpace(string(must.Get(os.ReadFile("testdata/charges-0.5.0.txt")))), "\n")
	split := func(line string) (limit string, revision time.Time) {
		at := strings.LastIndexByte(line, ' ')
		return line[:at], time.UnixMilli(must.Get(strconv.ParseInt(line[at+1:], 10, 64)))
	}
	synctest.Test(t, func(t *testing.T) {
		for i, line := range chargesOfSeeds(t, 150) {
			got, revision := split(line)
			want, wantRevision := split(released[i])
			// A revision overrules others for 31 days. That of a key is also renewed by each change of its tenant.
			mayBeNewer := time.Since(revision) > 31*24*time.Hour || strings.Contains(got, " key;")
			if got != want || revision.Before(wantRevision) || (revision.After(wantRevision) && !mayBeNewer) {
				t.Fatalf("got  %s\nwant %s", line, released[i])
			}
		}
	})
}

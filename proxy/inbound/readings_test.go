package inbound

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"sluice/internal/testkit/race"
)

func TestConnectionIsRewrittenOnceForAllMatchedFields(t *testing.T) {
	race.Skip(t)
	others := strings.Repeat("x, ", 10000) + "x"
	allocations := func(fields int) float64 {
		h := http.Header{}
		var names []string
		for i := range fields {
			names = append(names, fmt.Sprint("X-", i))
			h.Set(names[i], "1")
		}
		return testing.AllocsPerRun(1, func() {
			h.Set("Connection", others+","+strings.ToLower(strings.Join(names, ",")))
			(&Head{HTTP: &http.Request{Header: h}}).KeepAsMatched(names)
			if got := h.Get("Connection"); got != others {
				t.Errorf("Connection has %d bytes, want the %d of the other names", len(got), len(others))
			}
		})
	}
	if one, ten := allocations(1), allocations(10); ten > 5*one {
		t.Errorf("%v allocations for one field, and %v for ten", one, ten)
	}
}

package h1

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"reflect"
	"strings"
	"testing"
)

// Long values are cut out of the head's string, which moves everything behind them.
func TestLongValuesLeaveTheOtherFieldsWhole(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	lengths := []int{1, 20, minRepeat - 1, minRepeat, 800, maxRepeat, maxRepeat + 1}
	names := []string{"Authorization", "cookie", "x-own", "X-Other"}
	var m Request
	for range 2000 {
		head, want := "GET /a?b HTTP/1.1\r\n", http.Header{}
		for range random.IntN(7) {
			// Few different values, so that some are recent ones and others only look like them.
			value := strings.Repeat("v", lengths[random.IntN(len(lengths))]-1) + fmt.Sprint(random.IntN(10))
			name := names[random.IntN(len(names))]
			head += name + ":  " + value + " \r\n"
			want.Add(name, value)
		}
		buffer := []byte(head + "Host: h\r\n\r\n")
		m.Reset()
		if err := ParseRequest(buffer, &m, Limits{}); err != nil {
			t.Fatal(err)
		}
		clear(buffer) // the next head overwrites it
		if m.Target != "/a?b" || m.Host != "h" || !reflect.DeepEqual(m.Header, want) {
			t.Fatalf("%q:\ntarget %q, host %q, fields %q", head, m.Target, m.Host, m.Header)
		}
	}
}

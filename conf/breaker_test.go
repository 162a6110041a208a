package conf

import (
	"reflect"
	"testing"
	"time"
)

func TestEjectIsASpellingOfBreaker(t *testing.T) {
	const second = Duration(time.Second)
	for settings, want := range map[string]*Breaker{
		"max_idle: 1":                         nil,
		"eject: {}":                           {Errors: 5, For: 30 * second, EjectOnly: true, MaxOpen: 0.5},
		"eject: {errors: 2, for: 1s, max: 1}": {Errors: 2, For: second, EjectOnly: true, MaxOpen: 1},

		"breaker: {errors: 2}": {Errors: 2, Failures: 0.25, Requests: 20, Window: 10 * second, For: 5 * second},
	} {
		d, problems := Parse("f", []byte("services: {a: {upstreams: ['http://a'], "+settings+"}}"), nil)
		if d == nil {
			t.Fatalf("%s: %v", settings, problems.Err())
		}
		service := d.Services["a"]
		if got := service.CircuitBreaker(); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %+v, want %+v", settings, got, want)
		}
	}
}

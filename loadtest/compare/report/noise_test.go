package report

import "testing"

func TestOnlyTheRowWithoutAProxyShowsThatTheHostWasQuiet(t *testing.T) {
	for name, c := range map[string]struct {
		p99s  []float64 // without a proxy
		quiet bool
	}{
		"quiet":           {[]float64{200, 300, 400}, true},
		"one noisy round": {[]float64{200, 58000, 400}, true},
		"noisy":           {[]float64{200, 58000, 9000}, false},
		"not measured":    {nil, false},
	} {
		day := Day{Rows: []DayRow{{Logged: 1, Samples: []DaySample{{Responses: 1, P99: 100}}}, {Direct: true}}}
		saturated := Report{Small: []Row{{Proxy: true, Samples: []Sample{{PerSecond: 1, P99: 100}}}, {}}}
		for _, p99 := range c.p99s {
			day.Rows[1].Samples = append(day.Rows[1].Samples, DaySample{Responses: 1, P99: p99})
			saturated.Small[1].Samples = append(saturated.Small[1].Samples, Sample{PerSecond: 1, P99: p99})
		}
		for _, err := range []error{day.Noise(), saturated.Noise()} {
			if (err == nil) != c.quiet {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
}

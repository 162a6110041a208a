package api

import "testing"

func TestWholeNumbersMayHaveAFractionOfZero(t *testing.T) {
	for body, want := range map[string]string{
		`{"a":1000.0,"b":[1e3,1E+06,-2.50e1,0.0]}`:     `{"a":1000,"b":[1000,1000000,-25,0]}`,
		`{"1.0":"a \"1.0\" \\","b":2.0}`:               `{"1.0":"a \"1.0\" \\","b":2}`,
		`[9007199254740993.0]`:                         `[9007199254740993]`,
		`{"a":1.0,"a":"\ud800","b":2.0}`:               `{"a":1,"a":"\ud800","b":2}`,
		`[0.5,1.0000000000000000001,1e99,1e-99999999]`: "",
		`[01.0]`:  "",
		`[1.]`:    "",
		`[1.0.0]`: "",
		`1.0.0`:   "",
	} {
		if want == "" {
			want = body
		}
		if got, err := checkedBody([]byte(body)); err != nil || string(got) != want {
			t.Errorf("%s gives %s and %v, want %s", body, got, err, want)
		}
	}
}

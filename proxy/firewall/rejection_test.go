package firewall

import "testing"

func TestTheSecurityLogHasTheStatusThatClientsGet(t *testing.T) {
	for reason, rej := range rejections {
		if got, want := Reason(reason).Status(), rej.Code.Status; got != want {
			t.Errorf("%s: the firewall logs %d, and clients get %d", rej.Code.Word, got, want)
		}
	}
}

package resources

import "testing"

func TestSocketsLeaveAReserveAndServicesRunOutFirst(t *testing.T) {
	for _, c := range []struct{ files, services, clients int }{{256, 176, 16}, {1024, 864, 32}, {65536, 62976, 512}} {
		var b SocketBudget
		b.SetLimit(c.files)
		services, clients := 0, 0
		for b.TakeForService() {
			services++
		}
		for b.TakeForClient() {
			clients++
		}
		if services != c.services || clients != c.clients {
			t.Errorf("%+v: got %d connections to services, and then %d of clients", c, services, clients)
		}
		b.Release()
		if !b.TakeForClient() {
			t.Errorf("%+v: a released descriptor is not used again", c)
		}
	}
}

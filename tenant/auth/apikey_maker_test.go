package auth

import (
	"testing"
	"time"
)

func TestAKeyEndsWithItsMaker(t *testing.T) {
	now := time.Now()
	key := func(change func(*Key)) *Key {
		k := &Key{
			Created: now.Add(-time.Hour), Routes: []string{"items"},
			Identity: Identity{Tenant: "acme", Permissions: []string{"read"}},
		}
		change(k)
		return k
	}
	child := key(func(k *Key) { k.Maker.Key = "maker" })
	for name, c := range map[string]struct {
		maker *Key
		want  KeyEnd
	}{
		"as strong":                    {key(func(*Key) {}), 0},
		"from a node that is ahead":    {key(func(k *Key) { k.Created = k.Created.Add(2 * time.Second) }), 0},
		"revoked":                      {nil, MakerRevoked},
		"a later key with its id":      {key(func(k *Key) { k.Created = now }), MakerRevoked},
		"another tenant's with its id": {key(func(k *Key) { k.Identity.Tenant = "globex" }), MakerRevoked},
		"expired":                      {key(func(k *Key) { k.Expires = now }), MakerExpired},
		"without the permission":       {key(func(k *Key) { k.Identity.Permissions = nil }), MakerWeaker},
		"without the route":            {key(func(k *Key) { k.Routes = []string{"export"} }), MakerWeaker},
	} {
		if got := child.End(c.maker, now); got != c.want {
			t.Errorf("with a maker that is %s: %d, want %d", name, got, c.want)
		}
	}
}

package bans

import (
	"testing"
	"time"
)

// Invariant 7.
func TestOnlyAnOperatorsBanReachesTheKeysOfItsTarget(t *testing.T) {
	child := Identity{
		Tenant: "acme", Subject: "key:child", Key: "child", Route: "export",
		Makers: Makers{Subjects: []string{"ada", "bob"}, Key: "maker", KeySubject: "key:maker", KeySubjects: []string{"eve"}},
	}
	for target, reaches := range map[string]bool{
		"subject=ada": true, "subject=bob": true, "subject=eve": true, "key=maker": true, "subject=key:maker": true,
		"subject=ada and route=export": true, "key=maker and tenant=acme": true,
		"subject=ian": false, "key=other": false, "subject=ada and route=items": false, "key=maker and tenant=globex": false,
	} {
		for _, list := range []List{Banned, Detected} {
			b, _ := newRegistry(t)
			add(t, b, list, target, time.Hour)
			v := NewView(b, nil)
			if got := v.AfterAuth(&child, b.now()) != nil; got != (reaches && list == Banned) {
				t.Errorf("a ban of %s by the %s reaches the key: %t", target, list.Source(), got)
			}
			if v.AfterAuth(&child, b.now().Add(time.Hour)) != nil {
				t.Errorf("a ban of %s reaches the key after its end", target)
			}
		}
	}

	b, _ := newRegistry(t)
	add(t, b, Allowed, "subject=ada", time.Hour)
	add(t, b, Banned, "subject=ian", time.Hour)
	v := NewView(b, nil)
	if v.AllowsIdentity(&child, b.now()) {
		t.Error("an allowance of the maker reaches the key")
	}
	if allocations := testing.AllocsPerRun(10, func() { v.AfterAuth(&child, b.now()) }); allocations > 0 {
		t.Errorf("%v allocations", allocations)
	}
}

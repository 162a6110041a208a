package kube

import (
	"bytes"
	"fmt"
	"os"
	"testing"

	"sluice/conf"
	"sluice/node/kube/object"
)

func appendText(t *testing.T, path, text string) {
	t.Helper()
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	if _, err := file.WriteString(text); err != nil {
		t.Fatal(err)
	}
}

func TestTheStateFileGrowsByWhatHasChanged(t *testing.T) {
	f, store := newStateFile(&conf.Document{Node: conf.Node{DataDir: t.TempDir()}}), object.NewStore()
	slice := func(i int, family string) object.Key {
		s := &object.EndpointSlice{Meta: object.Meta{Name: fmt.Sprint(i)}, AddressType: family}
		store.Put(s.Key(object.EndpointSlices), s)
		return s.Key(object.EndpointSlices)
	}
	save := func() []byte {
		if err := f.save(store, func(key object.Key) bool { return key.Kind == object.Services }); err != nil {
			t.Fatal(err)
		}
		text, _ := os.ReadFile(f.path)
		return text
	}
	for i := range 20 {
		slice(i, "IPv4")
	}
	store.Put(object.Key{Kind: object.Secrets, Name: "unused"}, new(object.Secret))
	f.outdated = true
	whole := save()
	if info, _ := os.Stat(f.path); info.Mode().Perm() != 0o600 || bytes.Contains(whole, []byte("unused")) {
		t.Errorf("the file has the mode %v and the text %s; want 0600 and no Secret", info.Mode(), whole)
	}

	changed, deleted := slice(1, "IPv6"), slice(2, "")
	store.Put(deleted, nil)
	f.changed[changed], f.changed[deleted] = true, true
	if added, ok := bytes.CutPrefix(save(), whole); !ok || bytes.Count(added, []byte("\n")) != 2 {
		t.Errorf("two changes added %s", added)
	}
	appendText(t, f.path, `{"kind": "Endp`)
	read, err := f.read()
	if err != nil || read.Get(deleted) != nil || read.Get(changed).(*object.EndpointSlice).AddressType != "IPv6" {
		t.Errorf("after a crash within a write: %v; want both changes", err)
	}
	appendText(t, f.path, "\n")
	if _, err := f.read(); err == nil {
		t.Error("a damaged line is no error")
	}

	for range 100 {
		f.changed[changed] = true
		if text := save(); len(text) > 3*len(whole) {
			t.Fatalf("the file has grown from %d to %d bytes", len(whole), len(text))
		}
	}
}

func TestACrashLeavesAllChangesOfRoutesOrNone(t *testing.T) {
	f, store := newStateFile(&conf.Document{Node: conf.Node{DataDir: t.TempDir()}}), object.NewStore()
	service := object.Key{Kind: object.Services, Name: "s"}
	route := object.Key{Kind: object.HTTPRoutes, Name: "r"}
	slice := &object.EndpointSlice{Meta: object.Meta{Name: "e", Labels: map[string]string{"kubernetes.io/service-name": "s"}}}
	store.Put(service, new(object.Service))
	store.Put(slice.Key(object.EndpointSlices), slice)
	f.outdated = true
	if err := f.save(store, func(object.Key) bool { return true }); err != nil {
		t.Fatal(err)
	}
	store.Put(route, new(object.Route))
	f.note(store, []object.Key{route, service})
	if err := f.save(store, func(key object.Key) bool { return key == route }); err != nil {
		t.Fatal(err)
	}
	text, _ := os.ReadFile(f.path)
	for _, missing := range []int{0, 5} {
		if err := os.WriteFile(f.path, text[:len(text)-missing], 0o600); err != nil {
			t.Fatal(err)
		}
		read, err := f.read()
		if err != nil {
			t.Fatal(err)
		}
		got := [...]bool{read.Get(route) != nil, read.Get(service) == nil, read.Get(slice.Key(object.EndpointSlices)) == nil}
		if want := missing == 0; got != [...]bool{want, want, want} {
			t.Errorf("without %d bytes, these changes apply: %v", missing, got)
		}
	}
}

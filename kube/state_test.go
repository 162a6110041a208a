package kube

import (
	"bytes"
	"fmt"
	"os"
	"testing"

	"sluice/conf"
	"sluice/kube/object"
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
	f.slices[changed], f.slices[deleted] = true, true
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
		f.slices[changed] = true
		if text := save(); len(text) > 3*len(whole) {
			t.Fatalf("the file has grown from %d to %d bytes", len(whole), len(text))
		}
	}
}

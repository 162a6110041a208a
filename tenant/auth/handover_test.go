package auth

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"sluice/internal/issuer"
	"sluice/internal/issuer/issuertest"
)

func TestASuccessor_VerifiesWithHandedOverKeys(t *testing.T) {
	w := newFixture(t, KeyStoreOptions{}, nil)
	exported := w.store.Export()
	w.issuer.SetDown(true)

	successor := NewKeyStore(KeyStoreOptions{})
	if err := successor.Import(exported); err != nil {
		t.Fatal(err)
	}
	v := compile(t, w.conf, successor, nil)
	successor.Use(v.KeySets()...)
	token := w.token(t, issuer.Claims{Tenant: "acme"})
	if id, err := v.Verify(token, time.Now()); err != nil || id.Tenant != "acme" {
		t.Errorf("before Run: %+v, %v", id, err)
	}
	run(t, successor)
	await(t, successor)
	if st := v.Stats()[0].Keys; st.Keys != 3 || !st.LastSuccess.Equal(w.Stats()[0].Keys.LastSuccess) {
		t.Errorf("stats %+v; want 3 keys as old as the predecessor's", st)
	}
	if again := successor.Export(); !bytes.Equal(again, exported) {
		t.Errorf("the next export differs:\n%s\n%s", exported, again)
	}
}

func TestImport_TakesInNothingOfABadHandover(t *testing.T) {
	w := newFixture(t, KeyStoreOptions{}, nil)
	good := string(w.store.Export())
	for name, data := range map[string]string{
		"empty": "", "no JSON": "x", "version": strings.Replace(good, `"version":1`, `"version":2`, 1),
		"keys": strings.Replace(good, `"body":"`, `"body":"AAAA`, 1), "future": strings.Replace(good, `"fetched":"2`, `"fetched":"9`, 1),
		"too large": strings.Repeat(" ", maxHandover+1),
	} {
		ks := NewKeyStore(KeyStoreOptions{})
		if err := ks.Import([]byte(data)); err == nil || len(ks.imported) != 0 {
			t.Errorf("%s: %v, %d sets imported", name, err, len(ks.imported))
		}
	}
}

func FuzzImport(f *testing.F) {
	i := issuertest.New(f, issuer.Options{})
	ks := NewKeyStore(KeyStoreOptions{Client: inProcess(i)})
	run(f, ks)
	ks.Use(i.JWKSURL())
	await(f, ks)
	f.Add(ks.Export())
	f.Add([]byte(`{"version":1,"key_sets":[{}]}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		successor := NewKeyStore(KeyStoreOptions{})
		if err := successor.Import(data); err != nil {
			return
		}
		var urls []string
		for url := range successor.imported {
			urls = append(urls, url)
		}
		successor.Use(urls...)
		for _, s := range *successor.live.Load() {
			if st := s.stats(); st.Keys == 0 {
				t.Errorf("%q is imported without keys", st.URL)
			}
		}
	})
}

package auth

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"sluice/conf"
	"sluice/internal/issuer"
	"sluice/internal/issuer/issuertest"
	"sluice/internal/must"
)

// process is a key store that is started as a node starts it, in a synctest bubble.
type process struct {
	*Verifier
	store *KeyStore
	log   bytes.Buffer
	stop  func()
}

func startProcess(t *testing.T, file string, h http.Handler, issuers ...conf.Issuer) *process {
	t.Helper()
	p := new(process)
	p.store = NewKeyStore(KeyStoreOptions{File: file, Client: inProcess(h), Logger: slog.New(slog.NewTextHandler(&p.log, nil))})
	p.Verifier = compile(t, conf.Auth{Issuers: issuers}, p.store, nil)
	p.store.Use(p.KeySets()...)
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { must.Do(p.store.Run(ctx)) })
	bounded, end := context.WithTimeout(ctx, 3*time.Second)
	defer end()
	_ = p.store.AwaitKeys(bounded) // the tests look at tokens
	running.Go(func() { p.store.Save(ctx) })
	synctest.Wait() // a fetch asks for the write only after its keys are in use
	p.stop = func() {
		cancel()
		running.Wait()
	}
	t.Cleanup(p.stop)
	return p
}

func (p *process) reason(token string) string {
	if _, err := p.Verify(token, time.Now()); err != nil {
		return Reason(err)
	}
	return "accepted"
}

func issuerAt(i *issuertest.Issuer) conf.Issuer {
	return conf.Issuer{Issuer: i.URL(), Audience: i.Audience(), JWKSURL: i.JWKSURL()}
}

func TestAStartWithoutTheIssuer_UsesOnlyItsRecentKeys(t *testing.T) {
	const used, notUsed, damaged = "the saved key set is used", "the saved key set is not used", "cannot be read"
	for name, c := range map[string]struct {
		downtime    time.Duration
		hangs       bool
		issuer, url string
		edit        func(string) string
		logged      string
	}{
		"the issuer fails":  {logged: used},
		"the issuer hangs":  {hangs: true, logged: used},
		"almost a day":      {downtime: 23 * time.Hour, logged: used},
		"more than a day":   {downtime: 25 * time.Hour, logged: notUsed},
		"another issuer":    {issuer: "https://other.example/", logged: notUsed},
		"another URL":       {url: "https://other.example/keys", logged: "cannot be obtained"},
		"an empty file":     {edit: func(string) string { return "" }, logged: damaged},
		"half a file":       {edit: func(s string) string { return s[:len(s)/2] }, logged: damaged},
		"a clock set back":  {edit: strings.NewReplacer(`"fetched":"`, `"fetched":"2100-01-01T00:00:00Z","was":"`).Replace, logged: damaged},
		"keys with a fault": {edit: strings.NewReplacer(`"body":"`, `"body":"AAAA`).Replace, logged: damaged},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				i, file := issuertest.New(t, issuer.Options{}), filepath.Join(t.TempDir(), "key-sets.json")
				is := issuerAt(i)
				startProcess(t, file, i, is).stop()
				if c.edit != nil {
					must.Do(os.WriteFile(file, []byte(c.edit(string(must.Get(os.ReadFile(file))))), 0o600))
				}
				time.Sleep(c.downtime)
				is.Issuer, is.JWKSURL = cmp.Or(c.issuer, is.Issuer), cmp.Or(c.url, is.JWKSURL)
				p := startProcess(t, file, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					if c.hangs {
						<-r.Context().Done()
					}
					w.WriteHeader(http.StatusServiceUnavailable)
				}), is)
				keys := p.Stats()[0].Keys.Keys
				got := p.reason(issuertest.Token(t, i, issuer.Claims{Tenant: "acme"}))
				p.stop()
				if want := c.logged == used; (keys > 0) != want || (got == "accepted") != want {
					t.Errorf("%d keys, and a token is %s", keys, got)
				}
				if !strings.Contains(p.log.String(), c.logged) {
					t.Errorf("the log lacks %q:\n%s", c.logged, &p.log)
				}
			})
		})
	}
}

// The binary of 0.7.0 wrote the file, and accepted the token. It had found the key set by OpenID Connect discovery.
func TestAStartWithoutTheIssuer_UsesTheKeysThatAReleaseSaved(t *testing.T) {
	fetched := time.Date(2026, 12, 31, 20, 15, 27, 0, time.UTC)
	saved := must.Get(os.ReadFile("testdata/key-sets-0.7.0.json"))
	token := strings.TrimSpace(string(must.Get(os.ReadFile("testdata/token-0.7.0.jwt"))))
	down := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusServiceUnavailable)
	})
	for age, want := range map[time.Duration]string{23 * time.Hour: "accepted", 25 * time.Hour: ReasonKeysUnavailable} {
		synctest.Test(t, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "key-sets.json")
			must.Do(os.WriteFile(file, saved, 0o600))
			time.Sleep(time.Until(fetched.Add(age)))
			p := startProcess(t, file, down, conf.Issuer{Issuer: "http://127.0.0.1:8001/", Audience: "api"})
			got := p.reason(token)
			p.stop()
			if got != want {
				t.Errorf("%v after the fetch, the token is %s, want %s:\n%s", age, got, want, &p.log)
			}
		})
	}
}

func TestTheAgeOfSavedKeys_CountsFromTheFetchAndOnlyAtAStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		i, file := issuertest.New(t, issuer.Options{}), filepath.Join(t.TempDir(), "key-sets.json")
		token := issuertest.Token(t, i, issuer.Claims{Tenant: "acme", TTL: 100 * time.Hour})
		p := startProcess(t, file, i, issuerAt(i))
		time.Sleep(30 * time.Hour)
		p.stop()
		i.SetDown(true)
		p = startProcess(t, file, i, issuerAt(i))
		time.Sleep(30 * time.Hour)
		if got := p.reason(token); got != "accepted" {
			t.Errorf("a process that began with recent keys: %s", got)
		}
		p.stop()
		if got := startProcess(t, file, i, issuerAt(i)).reason(token); got != ReasonKeysUnavailable {
			t.Errorf("the next process: %s", got)
		}
	})
}

func TestAWithdrawnKey_DoesNotReturnFromTheFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		i, file := issuertest.New(t, issuer.Options{}), filepath.Join(t.TempDir(), "key-sets.json")
		restart := func(down bool) *process {
			i.SetDown(down)
			return startProcess(t, file, i, issuerAt(i))
		}
		withdraw := func() (token string) {
			token = issuertest.Token(t, i, issuer.Claims{Tenant: "acme", TTL: 100 * time.Hour})
			must.Do(i.Rotate())
			i.Retire()
			return token
		}
		rejects := func(when string, p *process, token string) {
			if p.reason(token) == "accepted" {
				t.Errorf("%s: the withdrawn key is accepted", when)
			}
			p.stop()
		}
		restart(false).stop()
		token := withdraw()
		rejects("a start with the issuer", restart(false), token)
		rejects("the next start without it", restart(true), token)

		p := restart(true)
		token = withdraw()
		i.SetDown(false)
		time.Sleep(2 * time.Minute)
		rejects("when the issuer is back", p, token)

		must.Do(os.MkdirAll(file+".new/in the way", 0o700))
		token = withdraw()
		restart(false).stop()
		rejects("after a write has failed", restart(true), token)
	})
}

func TestManyIssuersThatHang_AllGetTheirSavedKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		i, file := issuertest.New(t, issuer.Options{}), filepath.Join(t.TempDir(), "key-sets.json")
		var issuers []conf.Issuer
		for n := range 50 { // two share each URL
			issuers = append(issuers, conf.Issuer{
				Issuer: fmt.Sprint(i.URL(), n), Audience: "api", JWKSURL: fmt.Sprint(i.JWKSURL(), "?", n/2),
			})
		}
		startProcess(t, file, i, issuers...).stop()
		hangs := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
		for _, s := range startProcess(t, file, hangs, issuers...).Stats() {
			if s.Keys.Keys == 0 {
				t.Errorf("%s has no keys", s.Keys.URL)
			}
		}
	})
}

package authz

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"sluice/conf"
)

func TestCacheKeepsAnAnswerForItsTime(t *testing.T) {
	var p Protocol
	c, now := new(Cache), time.Now()
	allowed := p.Read(200, nil, nil)
	for i := range cacheWays + 1 { // keys of one set
		c.Put(Key{31: byte(i)}, allowed, now.Add(time.Duration(i+1)*time.Second))
	}
	if c.Get(Key{}, now) != nil || c.Get(Key{31: 1}, now) != allowed || c.Get(Key{31: cacheWays}, now) != allowed {
		t.Error("a full set did not replace the answer that ends first")
	}
	if c.Get(Key{31: 1}, now.Add(2*time.Second)) != nil {
		t.Error("an answer outlasted its time")
	}
	for name, a := range map[string]*Result{
		"no-store": p.Read(200, http.Header{"Cache-Control": {"uncacheable, no-store"}}, nil),
		"429":      p.Read(429, nil, nil),
		"large":    p.Read(403, nil, []byte(strings.Repeat("x", maxCachedBytes+1))),
	} {
		if c.Put(Key{1}, a, now.Add(time.Hour)); c.Get(Key{1}, now) != nil {
			t.Errorf("%s was kept", name)
		}
	}
}

func TestKeysTellTextsApartWhereverTheyEnd(t *testing.T) {
	p := Protocol{conf.Authorizer{Cache: &conf.AuthorizerCache{By: "request"}}}
	keys := map[Key]bool{}
	for _, key := range []Key{
		p.Key(&Request{}, nil, "ab", "c"), p.Key(&Request{}, nil, "a", "bc"),
		p.Key(&Request{Path: "/a", Query: "b"}, nil), p.Key(&Request{Path: "/ab"}, nil),
		p.Key(&Request{Body: []byte("a")}, nil), p.Key(&Request{Client: "a"}, nil),
		p.Key(&Request{}, http.Header{"A": {"B", "c"}}), p.Key(&Request{}, http.Header{"A": nil, "B": {"c"}}),
	} {
		if keys[key] {
			t.Errorf("key %d is that of another request", len(keys))
		}
		keys[key] = true
	}
}

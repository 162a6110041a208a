// Command lego-dns sets the TXT records of sluice's DNS challenges with a provider of the library lego. It is a module
// of its own, so that sluice does not depend on the providers.
package main

import (
	"context"
	"crypto/subtle"
	"encoding/json"
	"flag"
	"log"
	"net/http"
	"os"
	"sync"
	"time"
)

func main() {
	address := flag.String("listen", "127.0.0.1:8053", "host:port for the calls of sluice")
	flag.Parse()
	token := os.Getenv("LEGO_DNS_TOKEN")
	if token == "" {
		log.Fatal("set LEGO_DNS_TOKEN to the value of acme.dns.webhook.token")
	}
	p, err := newProvider()
	if err != nil {
		log.Fatal(err)
	}
	h := &hook{authorization: []byte("Bearer " + token)}
	http.Handle("POST /present", h.calling(p.Present))
	http.Handle("POST /cleanup", h.calling(p.CleanUp))
	server := &http.Server{Addr: *address, ReadTimeout: time.Minute}
	log.Fatal(server.ListenAndServe())
}

type hook struct {
	authorization []byte
	mu            sync.Mutex // held during a change, because some providers read and write the whole zone
}

func (h *hook) calling(change func(ctx context.Context, domain, token, keyAuthorization string) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if subtle.ConstantTimeCompare([]byte(r.Header.Get("Authorization")), h.authorization) != 1 {
			http.Error(w, "the token is not LEGO_DNS_TOKEN", http.StatusUnauthorized)
			return
		}
		var c struct {
			Domain           string `json:"domain"`
			Token            string `json:"token"`
			KeyAuthorization string `json:"key_authorization"`
		}
		if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, 64<<10)).Decode(&c); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		h.mu.Lock()
		defer h.mu.Unlock()
		if err := change(r.Context(), c.Domain, c.Token, c.KeyAuthorization); err != nil {
			http.Error(w, err.Error(), http.StatusBadGateway)
		}
	}
}

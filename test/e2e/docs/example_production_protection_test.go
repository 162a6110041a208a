package docs

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"time"

	"github.com/coder/websocket"

	"sluice/internal/testkit"
	"sluice/test/internal/production"
)

// This file has the checks of TestTheProductionExample that are about its protections, and about whom they must spare.
// A client that may be banned has an address of its own.

const sqlInjection = "/items?q=%27+OR+1%3D1--"

func (p *acceptance) checkForgedAddress() {
	const forged = "203.0.113.9"
	options := []testkit.Option{
		p.As(production.DedicatedTenant),
		testkit.Header("X-Forwarded-For", forged), testkit.Header("Forwarded", "for="+forged),
	}
	balanced := p.Balanced(productionClient)
	for _, client := range []*testkit.Client{balanced, balanced, balanced, p.Direct(productionClient)[0]} {
		p.wantHeaders(client.Get("/items", options...).Want(http.StatusOK), "Dedicated-For", productionClient)
	}
	testkit.Await(p.t, "the access log has the client's address", func() bool {
		return strings.Contains(p.Read(p.Nodes[0].Dir, "data/access.log"), `"`+productionClient+`"`)
	})
}

func (p *acceptance) checkSecurityHeadersAndFirewall() {
	client, who := p.Balanced(productionClient), p.As("tester")
	for _, r := range []*testkit.Response{
		client.Get("/items", who).Want(http.StatusOK),
		client.Get("/items").Want(http.StatusUnauthorized),
		client.Get(sqlInjection, who).Want(http.StatusForbidden),
		client.Post("/items", who, newItem("<script>alert(1)</script>")).Want(http.StatusForbidden),
	} {
		if r.Header.Get("Strict-Transport-Security") == "" || r.Header.Get("X-Content-Type-Options") != "nosniff" {
			p.t.Errorf("the response %d has no security headers: %v", r.Status, r.Header)
		}
	}
}

func (p *acceptance) checkSizes() {
	client, who := p.Public(productionClient, production.WithHTTP2), p.As("uploader")
	large := make([]byte, 2<<20)
	var upload struct{ Bytes int }
	client.Post("/upload", who, production.Streamed(bytes.NewReader(large), -1)).Want(http.StatusOK).JSON(&upload)
	if upload.Bytes != len(large) {
		p.t.Errorf("the service has got %d bytes of %d", upload.Bytes, len(large))
	}
	client.Post("/upload", who, production.Streamed(rand.Reader, 300e6)).Want(http.StatusRequestEntityTooLarge)
	withoutLength := func(r *http.Request) { r.ContentLength = -1 }
	item := newItem(strings.Repeat("bolt ", 1<<18))
	client.Post("/items", who, item).Want(http.StatusRequestEntityTooLarge)
	client.Post("/items", who, item, withoutLength).Want(http.StatusRequestEntityTooLarge)
	client.Get("/health", newItem("bolt")).Want(http.StatusRequestEntityTooLarge)
	client.Get("/health", newItem("bolt"), withoutLength).Want(http.StatusRequestEntityTooLarge)
}

// slowBody gives some bytes at each tick, until its context is done.
type slowBody struct {
	ctx   context.Context
	ticks <-chan time.Time
	bytes int
}

func (b slowBody) Read(p []byte) (int, error) {
	select {
	case <-b.ctx.Done():
		return 0, io.EOF
	case <-b.ticks:
		return rand.Read(p[:min(len(p), b.bytes)])
	}
}

// startSlowClients begins an upload that trickles, one of a slow phone, and a silent WebSocket. When min_rate has ended
// the first, the others must still work.
func (p *acceptance) startSlowClients() (check func()) {
	client, who := p.Public(productionClient, nil), p.As("slow")
	socket, _, err := production.OpenSocket(p.t.Context(), client, who)
	if err != nil {
		p.t.Fatal(err)
	}
	p.t.Cleanup(func() { socket.CloseNow() })
	socket.SetReadLimit(-1)
	echo := make(chan string, 1)
	go func() { // only a client that reads responds to uvicorn's pings
		_, message, err := socket.Read(p.t.Context())
		echo <- fmt.Sprint(len(message), err)
	}()

	uploading, finish := context.WithCancel(p.t.Context())
	upload := func(bytesPerSec int) <-chan string {
		client := p.Public(productionClient, production.WithHTTP2)
		client.HTTP.Timeout = testkit.Timeout
		result := make(chan string, 1)
		body := slowBody{uploading, time.Tick(250 * time.Millisecond), bytesPerSec / 4}
		go func() {
			r, err := client.Try(http.MethodPost, "/upload", who, production.Streamed(body, -1))
			if err != nil {
				result <- err.Error()
				return
			}
			result <- fmt.Sprint(r.Status)
		}()
		return result
	}
	phone := upload(2400) // about one timeslot of GPRS
	trickle := upload(8)
	return func() {
		if got := <-trickle; got != "408" {
			p.t.Errorf("an upload of 8 bytes a second gets %s", got)
		}
		finish()
		if got := <-phone; got != "200" {
			p.t.Errorf("the upload of a slow phone gets %s", got)
		}
		sent := make([]byte, 1<<20+1) // max_body does not apply to messages
		if err := socket.Write(p.t.Context(), websocket.MessageBinary, sent); err != nil {
			p.t.Fatal(err)
		}
		if got, want := <-echo, fmt.Sprint(len(sent), nil); got != want {
			p.t.Errorf("the WebSocket returns the length and the error %s, want %s", got, want)
		}
		socket.CloseNow() // an upgrade would wait for it
	}
}

// provokeAlert attacks with a customer's API key until the detector suspects it. The key works until the operator runs the
// alert's command. Anybody with an account can cause that alert, so it must not page.
func (p *acceptance) provokeAlert() (check func()) {
	const thief = "127.0.0.12"
	_, key := p.createKey("robbed", thief)
	attacker, customer := p.Direct(thief)[0], p.Direct(productionClient)[0]
	others := []testkit.Option{p.As("bystander-1"), p.As("bystander-2")}
	attacks := 0
	testkit.Await(p.t, "the key is suspected", func() bool {
		for _, who := range others {
			customer.Get("/items", who).Want(http.StatusOK)
		}
		for range 20 {
			attacks++
			attacker.Get(fmt.Sprint(sqlInjection, "&limit=", attacks), key).Want(http.StatusForbidden)
		}
		return strings.Contains(p.Command(p.Nodes[0], "logs", "security", "--grep", "content can look", "-o", "json"), "key=")
	})
	return func() {
		ticket := regexp.MustCompile(`"rule":\s*"credential_banned",\s*"severity":\s*"ticket"`)
		command := regexp.MustCompile(`"command":\s*"sluice (ban create key=[^"]+)"`)
		var pages string
		testkit.Eventually(p.t, testkit.Timeout, func() error {
			for len(p.Pages) > 0 {
				pages += <-p.Pages
			}
			if !ticket.MatchString(pages) || !command.MatchString(pages) {
				return fmt.Errorf("the receiver of alerts has only %s", pages)
			}
			return nil
		})
		p.awaitStatus(thief, http.StatusOK, "/items", key)
		p.Command(p.Nodes[0], strings.Fields(command.FindStringSubmatch(pages)[1])...)
		p.awaitStatus("127.0.0.13", http.StatusForbidden, "/items", key)
	}
}

func (p *acceptance) checkBans() {
	guess := func(client *testkit.Client) int {
		return client.Get("/items", testkit.Header("X-API-Key", rand.Text())).Status
	}
	const guesser, office = "127.0.0.14", "127.0.0.15"
	client := p.Balanced(guesser)
	for guesses := 1; guess(client) != http.StatusForbidden; guesses++ {
		if guesses == 100 {
			p.t.Fatal("an address is not banned after 100 guessed keys")
		}
	}
	p.awaitStatus(guesser, http.StatusForbidden, "/health")

	// Colleagues share their address with a broken script.
	colleagues := []testkit.Option{p.As("office-1"), p.As("office-2")}
	for _, who := range colleagues {
		p.awaitStatus(office, http.StatusOK, "/items", who)
	}
	client = p.Balanced(office)
	for range 90 {
		guess(client)
	}
	p.awaitOutput(`others get good responses from that address`, "logs", "security", "--grep", office, "-o", "json")
	p.awaitStatus(office, http.StatusOK, "/items", colleagues[0])

	// A customer's job asks for items that are gone, while others are served.
	client = p.Direct("127.0.0.16")[0]
	colleague := p.Direct(office)[0]
	p.Command(p.Nodes[0], "tenant", "set", "syncing", "--tier", "enterprise", "--create")
	job, item := p.As("syncing"), 1000000
	testkit.Await(p.t, "the detector takes the job for a scan", func() bool {
		for range 50 {
			item++
			client.Get(fmt.Sprint("/items/", item), job).Want(http.StatusNotFound)
		}
		for _, who := range colleagues {
			colleague.Get("/items", who).Want(http.StatusOK)
		}
		log := p.Read(p.Nodes[0].Dir, "data/security.log")
		return regexp.MustCompile(`scanning.*syncing|syncing.*scanning`).MatchString(log)
	})

	bans := p.Command(p.Nodes[0], "ban", "list")
	for _, spared := range []string{office, "127.0.0.16", "syncing", productionClient, p.Values["BALANCER_IP"]} {
		if strings.Contains(bans, spared) {
			p.t.Errorf("%s is banned:\n%s", spared, bans)
		}
	}
	if log := p.Balancer.Output(); strings.Contains(log, "code: 403") {
		p.t.Errorf("a health check of HAProxy was rejected:\n%s", log)
	}
}

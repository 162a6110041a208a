package bystander

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"sluice/internal/testkit"
	"sluice/test/internal/production"
)

// This file has the disturbances by customers who use much of what all tenants of a node share. They go to the first
// node without HAProxy, so that they meet the customer whom they could harm.

const snapshotBytes = 100_000

// startBulkService starts a service, and returns the edits that add it to the example. FastAPI has no HTTP/2, and its
// own queue would hide the order in which the gateway forwards requests.
func startBulkService(t *testing.T) []production.Edit {
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		if r.URL.Path == "/bulk/events" {
			w.Header().Set("Content-Type", "text/event-stream")
			fmt.Fprintf(w, "data: %s\n\n", prose(snapshotBytes))
			_ = http.NewResponseController(w).Flush()
			<-r.Context().Done()
		}
	}))
	s.Config.Protocols = new(http.Protocols)
	s.Config.Protocols.SetUnencryptedHTTP2(true)
	s.Start()
	t.Cleanup(s.Close)
	return []production.Edit{
		production.Replace(`\nservices:\n`, fmt.Sprintf("\nservices:\n  bulk: {upstreams: [%q], protocol: h2c}\n", s.URL)),
		production.Replace(`\nroutes:\n`, `
routes:
  - {path: /bulk/*, service: bulk, waf: {mode: block}}
  - {path: /bulk/detect, service: bulk, waf: {mode: detect}}
  - {path: /bulk/limited, service: bulk, waf: {mode: block}, limit: {requests: 10, per: 1h}}
`),
	}
}

func (a *actor) atFirstNode(from string) *testkit.Client {
	return a.Client(from, a.Nodes[0].Address, nil)
}

// barrier is an empty part of several bodies. It ends when all of them have reached it.
type barrier struct {
	arrive func()
	all    *sync.WaitGroup
}

func (b barrier) Read([]byte) (int, error) {
	b.arrive()
	b.all.Wait()
	return 0, io.EOF
}

// importAtOnce sends many more large bodies than the firewall has slots. They end at the same moment, so they queue
// however fast it is. After the first response, it calls meanwhile with the number of those that are still to come.
func (a *actor) importAtOnce(path string, meanwhile func(pending *atomic.Int64)) {
	client, who := a.atFirstNode(a.shared), a.premium("bulk")
	count := 12 * max(2, runtime.GOMAXPROCS(0))
	var pending atomic.Int64
	pending.Store(int64(count))
	ended := make(chan struct{}, count)
	var unsent, senders sync.WaitGroup
	unsent.Add(count)
	defer senders.Wait()
	for range count {
		senders.Go(func() {
			records := bytes.NewBufferString("[{}")
			for records.Len() < 400_000 {
				fmt.Fprintf(records, `,{"id":%d,"text":%q}`, rand.Int32(), prose(60))
			}
			last := barrier{sync.OnceFunc(unsent.Done), &unsent}
			defer last.arrive()
			body := production.Streamed(io.MultiReader(records, last, strings.NewReader("]")), int64(records.Len()+1))
			asJSON := func(r *http.Request) { r.Header.Set("Content-Type", "application/json") }
			response, err := client.Try(http.MethodPost, path, who, body, asJSON)
			pending.Add(-1)
			ended <- struct{}{}
			if err != nil {
				a.t.Errorf("the importer gets no response: %v", err)
			} else if !bytes.Contains(response.Body, []byte("not-inspected")) { // it may wait too long behind itself
				a.wantOnly(statuses{response.Status: 1}, http.StatusOK)
			}
		})
	}
	<-ended
	meanwhile(&pending)
}

// overtakeImport saves a document behind an import, and must get its response before most of that. A busy machine can
// spoil an attempt, but none succeeds if the firewall serves requests in the order of their arrival.
func overtakeImport(a *actor) {
	client, who := a.atFirstNode(a.address(customers)), a.premium("writer")
	save := func() { client.Post("/bulk/documents", who, item(prose(20_000))).Want(http.StatusOK) }
	save() // opens the connection
	a.await(func() (err error) {
		a.importAtOnce("/bulk/import", func(pending *atomic.Int64) {
			ahead := pending.Load()
			save()
			if overtaken := pending.Load(); overtaken < ahead/2 {
				err = fmt.Errorf("a document overtakes only %d of %d requests of an import", overtaken, ahead)
			}
		})
		return err
	})
}

// attackBesideImport sends attacks while detect mode inspects an import. The access log must have the rules of each.
func attackBesideImport(a *actor) {
	client, who := a.atFirstNode(a.address(customers)), a.premium("hidden")
	client.Get("/bulk/detect", who).Want(http.StatusOK)
	const query = "?id=1%27%20UNION%20SELECT%20password%20FROM%20users--"
	const text = "1' UNION SELECT password FROM users--"
	a.importAtOnce("/bulk/detect", func(*atomic.Int64) {
		client.Post("/bulk/detect", who, item([]string{prose(20_000), text})).Want(http.StatusOK)
		client.Post("/bulk/detect"+query, who, testkit.Body("application/pdf", []byte("%PDF-1.7"))).Want(http.StatusOK)
		client.Get("/bulk/detect"+query, who).Want(http.StatusOK)
	})
	a.await(func() error {
		found := 0
		for line := range strings.Lines(a.Read(a.Nodes[0].Dir, "data", "access.log")) {
			if strings.Contains(line, `"`+a.tenant("hidden")+`"`) && strings.Contains(line, `"rules":[9`) {
				found++
			}
		}
		if found != 3 {
			return fmt.Errorf("the access log has %d of 3 attacks", found)
		}
		return nil
	})
}

// importAboveQuota goes on sending large bodies when its quota is used up. They are nested too deeply, so a 403 shows
// that the firewall has read one.
func importAboveQuota(a *actor) {
	client, who := a.atFirstNode(a.shared), a.premium("spent")
	var nested any = prose(100_000)
	for range 40 {
		nested = []any{nested}
	}
	client.Post("/bulk/limited", who, item(nested)).Want(http.StatusForbidden)
	a.await(func() error {
		for _, details := range []any{"uses the quota", nested, nested, nested} {
			if status := client.Post("/bulk/limited", who, item(details)).Status; status != http.StatusTooManyRequests {
				return fmt.Errorf("an import above its quota gets %d, want 429", status)
			}
		}
		return nil
	})
}

var reservedBytes = regexp.MustCompile(`(?m)^sluice_request_memory_bytes (\S+)`)

// openQuietStreams reads the snapshots with which event streams begin. The node must not keep much more memory for
// their windows than they have carried, because the downloads of all tenants need it.
func openQuietStreams(a *actor) {
	const streams = 40
	client, who := a.atFirstNode(a.shared), a.premium("subscriber")
	for range streams {
		response := client.Stream(a.t.Context(), http.MethodGet, "/bulk/events", who)
		defer response.Body.Close()
		if _, err := io.CopyN(io.Discard, response.Body, snapshotBytes); err != nil {
			a.t.Fatalf("a stream with the status %d: %v", response.StatusCode, err)
		}
	}
	a.await(func() error {
		metrics, err := a.ask(a.Nodes[0], "/metrics")
		if err != nil {
			return err
		}
		if !regexp.MustCompile(fmt.Sprintf(`(?m)^sluice_streams\{.*\} %d$`, streams)).Match(metrics) {
			return fmt.Errorf("the node does not have the %d streams, or has ended them before their memory was free", streams)
		}
		reserved, err := strconv.ParseFloat(string(reservedBytes.FindSubmatch(metrics)[1]), 64)
		if reserved > 2*streams*snapshotBytes {
			return fmt.Errorf("the node reserves %.0f bytes beside %d quiet streams", reserved, streams)
		}
		return err
	})
}

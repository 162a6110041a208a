package bystander

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"regexp"
	"strconv"
	"sync"
	"testing"

	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/test/internal/production"
)

// This file has the disturbances by customers whose requests stay long at the service. They go to the first node,
// which has only a third of the service's slots.

// startReportingService starts testdata/reporting.py, and returns the edit that makes it the example's service.
func startReportingService(t *testing.T) production.Edit {
	example := filepath.Join(testkit.Root(t), "examples", "fastapi")
	service := testkit.StartASGI(t, "testdata", "reporting:app", "--app-dir", example)
	return func(e *production.Example) { e.Values["SERVICE_URL"] = service.URL }
}

// overtakeSlowJob makes a quick call behind a job of slow ones. It must end before all of these, because with an old
// anyio, FastAPI gives the first free thread to the latest request even without a fair queue.
func overtakeSlowJob(a *actor) {
	const reports = 100
	job := a.tenant("reports")
	ofJob := testkit.Header("X-Job", job)
	client, who := a.Client(a.shared, a.Nodes[0].Address, production.WithHTTP2), a.premium("reporter")
	client.Get("/items", who).Want(http.StatusOK) // opens the connection
	var senders sync.WaitGroup
	defer senders.Wait()
	for range reports {
		senders.Go(func() { a.wantServed(client.Try(http.MethodGet, "/items/reports/slow", who, ofJob)) })
	}
	a.awaitArrival(job, reports)
	var ended int
	reader := a.atFirstNode(a.address(customers))
	reader.Get("/items/reports/quick", a.premium("reader"), ofJob).Want(http.StatusOK).JSON(&ended)
	if ended > 0 {
		a.t.Errorf("a quick call ends after %d of %d slow ones", ended, reports)
	}
}

// overtakeSlowUploads makes a call while two tenants have more unfinished uploads than the node has slots.
// It takes two, because one tenant never gets the last slot.
func overtakeSlowUploads(a *actor) {
	const uploads, bytesBeforePause = 20, 2 << 20 // more than the firewall reads ahead
	job := a.tenant("uploads")
	uploaders := []testkit.Option{a.premium("filmer"), a.premium("archiver")}
	var senders sync.WaitGroup
	defer senders.Wait()
	for i := range uploads {
		pause, finish := io.Pipe()
		defer finish.Close()
		body := production.Streamed(io.MultiReader(bytes.NewReader(make([]byte, bytesBeforePause)), pause), -1)
		client := a.atFirstNode(a.shared)
		senders.Go(func() {
			a.wantServed(client.Try(http.MethodPost, "/upload", uploaders[i%2], body, testkit.Header("X-Job", job)))
		})
	}
	a.awaitArrival(job, uploads)
	a.atFirstNode(a.address(customers)).Get("/items", a.premium("viewer")).Want(http.StatusOK)
}

var queuedRequests = regexp.MustCompile(`(?m)^sluice_capacity_waiting\{service="items"\} (\d+)$`)

// awaitArrival waits until the requests of a job are at the service or in the first node's queue.
func (a *actor) awaitArrival(job string, requests int) {
	service := testkit.NewClient(a.t, a.Values["SERVICE_URL"])
	a.await(func() error {
		var arrived int
		service.Get("/arrived/" + job).Want(http.StatusOK).JSON(&arrived)
		metrics, err := a.ask(a.Nodes[0], "/metrics")
		if err != nil {
			return err
		}
		if queued := queuedRequests.FindSubmatch(metrics); queued != nil {
			arrived += must.Get(strconv.Atoi(string(queued[1])))
		}
		if arrived < requests {
			return fmt.Errorf("only %d of %d requests of %s have arrived", arrived, requests, job)
		}
		return nil
	})
}

// wantServed checks that a customer within its quota has not lost a slow request.
func (a *actor) wantServed(response *testkit.Response, err error) {
	a.t.Helper()
	if err != nil {
		a.t.Errorf("a slow request gets no response: %v", err)
	} else if response.Status != http.StatusOK {
		a.t.Errorf("a slow request gets %d: %s", response.Status, response.Body)
	}
}

package main

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"sluice/internal/issuer"
	"sluice/loadtest/compare/proc"
)

const nodeConfig = `
node: {name: %q, data_dir: %q}
listeners: [{address: %q}]
admin: {address: %q}
cluster: {bind: %q, join: [%q], secret: %q}
auth: {issuers: [{issuer: %q, audience: %q, jwks_url: %q}]}
tiers: {standard: {requests: 1000000000}}
services:
  app: {upstreams: ["http://%s"], health: {path: /health, interval: 500ms, timeout: 500ms}, capacity: %s}
routes: [{path: /*, service: app}]
logs: {access: {file: %q}}
`

// What a pod can do; the same as service.py.
const (
	podThreads = 40
	quickWork  = 5 * time.Millisecond
	slowWork   = 400 * time.Millisecond
)

// fleet is the pods of a service and a cluster of gateways in front of them. One goroutine changes it.
type fleet struct {
	sluice, dir, capacity string
	tokens                *issuer.Issuer
	secret, seed          string
	addresses             []string // of all pods that there may be
	pods                  []*http.Server
	nodes                 []*proc.Process
	nodesStarted          int
	urls                  atomic.Pointer[[]string]    // of the nodes that get requests, as a load balancer has them
	phase                 atomic.Pointer[phaseResult] // in which pods and tenants count
	goroutines            sync.WaitGroup
}

func newFleet(sluice, dir, capacity string, tokens *issuer.Issuer, mostPods int) (*fleet, error) {
	secret := make([]byte, 32)
	rand.Read(secret)
	f := &fleet{sluice: sluice, dir: dir, capacity: capacity, tokens: tokens}
	f.secret = base64.StdEncoding.EncodeToString(secret)
	f.urls.Store(new([]string))
	f.phase.Store(new(phaseResult))
	var err error
	f.addresses, err = freeAddresses(mostPods)
	return f, err
}

// scale starts and stops pods and nodes until there are as many as given.
func (f *fleet) scale(ctx context.Context, pods, nodes int) error {
	for len(f.pods) < pods {
		if err := f.startPod(); err != nil {
			return err
		}
	}
	for len(f.nodes) < nodes {
		if err := f.startNode(ctx); err != nil {
			return err
		}
	}
	f.shrink(pods, nodes)
	return nil
}

// shrink stops nodes and pods, which finish their requests.
func (f *fleet) shrink(pods, nodes int) {
	f.urls.Store(new(slices.Clone((*f.urls.Load())[:nodes])))
	for _, node := range f.nodes[nodes:] {
		f.goroutines.Go(func() { node.Stop(10 * time.Second) })
	}
	f.nodes = f.nodes[:nodes]
	for _, pod := range f.pods[pods:] {
		f.goroutines.Go(func() { _ = pod.Shutdown(context.Background()) }) // its requests end by themselves
	}
	f.pods = f.pods[:pods]
}

// stop stops everything, and waits for it.
func (f *fleet) stop() {
	f.shrink(0, 0)
	f.goroutines.Wait()
}

func (f *fleet) startPod() error {
	socket, err := net.Listen("tcp", f.addresses[len(f.pods)])
	if err != nil {
		return err
	}
	threads := make(chan struct{}, podThreads)
	work := func(d time.Duration) http.HandlerFunc {
		return func(http.ResponseWriter, *http.Request) {
			phase := f.phase.Load()
			phase.atPods.Add(1)
			if len(threads) == podThreads {
				phase.waitedAtPods.Add(1)
			}
			threads <- struct{}{}
			f.phase.Load().workNS.Add(int64(d))
			time.Sleep(d)
			<-threads
		}
	}
	mux := http.NewServeMux()
	mux.Handle("/items", work(quickWork))
	mux.Handle("/report", work(slowWork))
	mux.HandleFunc("/health", func(http.ResponseWriter, *http.Request) {})
	pod := &http.Server{Handler: mux}
	f.goroutines.Go(func() { _ = pod.Serve(socket) }) // until Shutdown
	f.pods = append(f.pods, pod)
	return nil
}

func (f *fleet) startNode(ctx context.Context) error {
	addresses, err := freeAddresses(3)
	if err != nil {
		return err
	}
	gateway := addresses[0]
	admin := addresses[1]
	gossip := addresses[2]
	if f.seed == "" {
		f.seed = gossip
	}
	f.nodesStarted++
	name := fmt.Sprint("gw-", f.nodesStarted)
	dir, err := os.MkdirTemp(f.dir, name)
	if err != nil {
		return err
	}
	text := fmt.Sprintf(nodeConfig, name, filepath.Join(dir, "data"), gateway, admin, gossip, f.seed, f.secret,
		f.tokens.URL(), f.tokens.Audience(), "file://"+filepath.Join(f.dir, "jwks.json"),
		strings.Join(f.addresses, `", "http://`), f.capacity, filepath.Join(dir, "access.log"))
	file := filepath.Join(dir, "sluice.yaml")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		return err
	}
	var output strings.Builder
	node, err := proc.Start(proc.Spec{Args: []string{f.sluice, "serve", "--config", file}, Output: &output})
	if err != nil {
		return err
	}
	if err := awaitReady(ctx, node, "http://"+gateway+"/readyz"); err != nil {
		node.Stop(time.Second)
		return errors.Join(err, errors.New(output.String()))
	}
	f.nodes = append(f.nodes, node)
	f.urls.Store(new(append(slices.Clone(*f.urls.Load()), "http://"+gateway)))
	return nil
}

func freeAddresses(n int) (addresses []string, _ error) {
	for len(addresses) < n {
		address, err := freeAddress()
		if err != nil {
			return nil, err
		}
		if !slices.Contains(addresses, address) {
			addresses = append(addresses, address)
		}
	}
	return addresses, nil
}

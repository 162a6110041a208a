package main

import (
	"context"
	"errors"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strings"
	"time"

	"sluice/loadtest/compare/day"
	"sluice/loadtest/compare/responder"
)

// This program also runs as two of its child processes: the upstream, and a simple proxy in Go.
const (
	responderCommand    = "responder"
	reverseProxyCommand = "reverseproxy"
)

// The requested paths, and the sizes of their bodies.
const (
	smallPath, smallSize = "/json", 1 << 10
	largePath, largeSize = "/large", 100 << 10
)

// bodies returns the upstream's responses: JSON of exactly these sizes.
func bodies() map[string][]byte {
	sized := func(size int) []byte {
		const frame = `{"data":""}`
		return []byte(`{"data":"` + strings.Repeat("sluice ", size/7+1)[:size-len(frame)] + `"}`)
	}
	return map[string][]byte{smallPath: sized(smallSize), largePath: sized(largeSize)}
}

// runResponder runs the upstream on args[0] until ctx is done.
func runResponder(ctx context.Context, args []string) error {
	if len(args) != 1 {
		return errors.New("responder: want an address")
	}
	responses := bodies()
	responses[day.Route] = responses[smallPath]
	s, err := responder.Listen(args[0], responses)
	if err != nil {
		return err
	}
	return s.Run(ctx)
}

// runReverseProxy is a simple proxy from args[0] to the upstream args[1] with the standard library.
func runReverseProxy(ctx context.Context, args []string) error {
	if len(args) != 2 {
		return errors.New("reverseproxy: want an address and an upstream")
	}
	upstream := &url.URL{Scheme: "http", Host: args[1]}
	server := &http.Server{Addr: args[0], Handler: &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(upstream)
			r.SetXForwarded()
			r.Out.Host = r.In.Host
		},
		Transport: &http.Transport{MaxIdleConnsPerHost: 256, DisableCompression: true},
	}}
	defer context.AfterFunc(ctx, func() {
		grace, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		_ = server.Shutdown(grace) // ListenAndServe reports the shutdown
	})()
	if err := server.ListenAndServe(); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

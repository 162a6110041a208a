package main

import (
	"fmt"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"sync"

	"sluice/node/admin/ui"
)

// serve serves the page from its current sources, in front of a running gateway.
func serve(listen, gateway string) error {
	target, err := url.Parse(gateway)
	if err != nil {
		return err
	}
	var mu sync.Mutex
	var last map[string][]byte
	mux := http.NewServeMux()
	mux.Handle("/ui/", ui.HandlerOf(func() map[string][]byte {
		mu.Lock()
		defer mu.Unlock()
		files, err := adminUI.bundle()
		if err != nil { // esbuild has reported where
			fmt.Fprintln(os.Stderr, "the page is not updated:", err)
			return last
		}
		last = files
		return files
	}))
	mux.Handle("/",
		&httputil.ReverseProxy{FlushInterval: -1, Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(target) }})
	fmt.Printf("http://%s/ui/\n", listen)
	return http.ListenAndServe(listen, mux)
}

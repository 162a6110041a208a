package upstream

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"sluice/conf"
	"sluice/internal/must"
)

func TestAServiceMayListenOnAUnixSocket(t *testing.T) {
	dir := must.Get(os.MkdirTemp("", "unix")) // that of the test may be too long for a socket
	defer os.RemoveAll(dir)
	socket := filepath.Join(dir, "app.sock")
	server := &http.Server{Protocols: new(http.Protocols), Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, r.Proto, " ", r.Host, r.URL)
	})}
	server.Protocols.SetHTTP1(true)
	server.Protocols.SetUnencryptedHTTP2(true)
	go server.Serve(must.Get(net.Listen("unix", socket)))
	defer server.Close()
	for protocol, want := range map[string]string{"auto": "HTTP/1.1 localhost/a", "h2c": "HTTP/2.0 localhost/a"} {
		s := use(t, running(t, Options{}), conf.Service{Protocol: protocol}, "unix://"+socket)
		for range 2 { // the second uses the idle connection
			request := get("/a")
			request.Host = ""
			if got, err := exchange(s.Pick(0, nil), request, new(Response)); err != nil || !strings.Contains(got, want) {
				t.Errorf("%s: %q, %v; want %q", protocol, got, err, want)
			}
		}
	}

	discovered := conf.Service{Discovered: true, Upstreams: []conf.Upstream{{URL: "unix://" + socket}}}
	if _, err := NewRegistry(Options{}).Service("pods", discovered); err == nil || !strings.Contains(err.Error(), "only the configuration file") {
		t.Errorf("a socket that Kubernetes names: %v", err)
	}
}

func TestARequestWaitsForAPlaceInTheListenQueue(t *testing.T) {
	dir := must.Get(os.MkdirTemp("", "unix"))
	defer os.RemoveAll(dir)
	socket := filepath.Join(dir, "app.sock")
	listener := must.Get(net.ListenUnix("unix", &net.UnixAddr{Name: socket}))
	must.Do(must.Get(listener.SyscallConn()).Control(func(fd uintptr) { must.Do(syscall.Listen(int(fd), 1)) }))
	server := &http.Server{Handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})}
	defer server.Close()

	// The service accepts nothing until the kernel has turned a connection away.
	serve := sync.OnceFunc(func() { go server.Serve(listener) })
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		c, err := new(net.Dialer).DialContext(ctx, network, address)
		if err != nil {
			serve()
		}
		return c, err
	}
	s := use(t, running(t, Options{Dial: dial}), conf.Service{}, "unix://"+socket)
	var requests sync.WaitGroup
	for range 20 {
		requests.Go(func() {
			if _, err := exchange(s.Pick(0, nil), get("/"), new(Response)); err != nil {
				t.Error(err)
			}
		})
	}
	requests.Wait()
}

package testkit

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"testing"
	"text/template"
	"time"

	"sluice/internal/atomicfile"
)

// startGrace is how long a service may take to become ready. Several test packages may share two cores, and on a busy
// machine even a Python interpreter takes half a minute.
const startGrace = 2 * time.Minute

// WaitReady waits until GET of the URL returns 200. It fails when the process has ended.
func (p *Process) WaitReady(url string) {
	p.t.Helper()
	client := &http.Client{Timeout: 2 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	p.Eventually(startGrace, func() error {
		req, err := http.NewRequestWithContext(context.Background(), http.MethodGet, url, nil)
		if err != nil {
			return err
		}
		resp, err := client.Do(req)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		if resp.StatusCode != http.StatusOK {
			body, _ := io.ReadAll(io.LimitReader(resp.Body, 1024))
			return fmt.Errorf("GET %s: %s: %s", url, resp.Status, body)
		}
		return nil
	})
}

// Service is a process that serves HTTP.
type Service struct {
	*Process
	URL string // base URL, without a trailing slash
}

// Client returns a client of the service.
func (s *Service) Client(t testing.TB) *Client { return NewClient(t, s.URL) }

// StartFastAPI starts the FastAPI example on uvicorn and waits until it is healthy. args are added to the arguments
// of uvicorn.
func StartFastAPI(t testing.TB, args ...string) *Service {
	t.Helper()
	return StartASGI(t, filepath.Join(Root(t), "examples", "fastapi"), "app.main:app", args...)
}

// StartASGI starts a Python application, MODULE:NAME in a directory, on uvicorn and waits until its /health returns
// 200. args are added to the arguments of uvicorn.
func StartASGI(t testing.TB, dir, application string, args ...string) *Service {
	t.Helper()
	python := Python(t)
	addr := FreeAddr(t)
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		t.Fatal(err)
	}
	s := &Service{URL: "http://" + addr}
	s.Process = Start(t, Command{
		Path: python,
		Args: append([]string{"-m", "uvicorn", application, "--host", host, "--port", port, "--no-access-log"}, args...),
		Dir:  dir,
		Env:  []string{"PYTHONDONTWRITEBYTECODE=1"},
	})
	s.WaitReady(s.URL + "/health")
	return s
}

// WriteTemplate writes a text/template to a file atomically: a reader never sees a part of it. A missing variable
// fails the test.
func WriteTemplate(t testing.TB, path, text string, vars map[string]any) {
	t.Helper()
	tmpl, err := template.New(filepath.Base(path)).Option("missingkey=error").Parse(text)
	if err != nil {
		t.Fatalf("testkit: %v", err)
	}
	var out bytes.Buffer
	if err := tmpl.Execute(&out, vars); err != nil {
		t.Fatalf("testkit: %v", err)
	}
	if err := atomicfile.Write(path, out.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
}

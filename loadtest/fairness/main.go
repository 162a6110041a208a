// Command fairness measures what three usual tenants notice of a greedy one, at a FastAPI service that is saturated:
// without protection, and with the limits that share a service. It prints a table.
//
//	go run ./loadtest/fairness [-seconds 20]
//
// It needs bin/sluice, bin/k6, and Python with FastAPI and uvicorn. The load comes from loadtest/k6/fairness.js.
//
//	go run ./loadtest/fairness -scaling [-seconds 20]
//
// measures the same while pods and nodes come and go. It needs only bin/sluice.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"sluice/internal/issuer"
	"sluice/loadtest/compare/proc"
)

const config = `
node: {data_dir: %q}
listeners: [{address: %q}]
admin: {address: %q}
auth: {issuers: [{issuer: %q, audience: %q, jwks_url: %q}]}
tiers: {standard: {requests: 1000000000%s}}
services: {app: {upstreams: ["http://%s"]%s}}
routes: [{path: /*, service: app}]
logs: {access: {file: %q}}
`

// protections are the rows of the table.
var protections = []struct{ name, tier, service string }{
	{"no protection", "", ""},
	{"`concurrent: 20`", ", concurrent: 20", ""},
	{"`capacity: 40`", "", ", capacity: 40"},
	{"both", ", concurrent: 20", ", capacity: 40"},
}

type settings struct {
	sluice, k6, python string
	seconds            int
	scaling            bool
}

func main() {
	log.SetFlags(0)
	var s settings
	flag.StringVar(&s.sluice, "sluice", "bin/sluice", "the gateway")
	flag.StringVar(&s.k6, "k6", "bin/k6", "k6")
	flag.StringVar(&s.python, "python", "python3", "Python with FastAPI and uvicorn")
	flag.IntVar(&s.seconds, "seconds", 20, "duration of the load without the greedy tenant, and again with it")
	flag.BoolVar(&s.scaling, "scaling", false, "change the number of pods and nodes under load, every -seconds")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, s); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, s settings) error {
	dir, err := os.MkdirTemp("", "sluice-fairness-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	tokens, err := issuer.New(issuer.Options{})
	if err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(dir, "jwks.json"), tokens.JWKS(), 0o600); err != nil {
		return err
	}
	if s.scaling {
		return s.runScaling(ctx, dir, tokens)
	}
	fmt.Println("| protection | usual tenants: success | p50 | p99 | greedy tenant: success |\n| --- | --- | --- | --- | --- |")
	for i, p := range protections {
		usual, greedy, err := s.measure(ctx, dir, tokens, p.tier, p.service)
		if err != nil {
			return fmt.Errorf("%s: %w", p.name, err)
		}
		if i == 0 {
			fmt.Println(row("without the greedy tenant", usual.alone, "–"))
		}
		fmt.Println(row("with it, "+p.name, usual.beside, greedy.success()))
	}
	return nil
}

// figures are those of loadtest/k6/lib/report.js.
type figures struct {
	Requests, Failed float64
	P50, P99         float64 // ms
}

func (f figures) success() string { return fmt.Sprintf("%.1f %%", 100*(1-f.Failed/f.Requests)) }

func row(name string, f figures, greedy string) string {
	return fmt.Sprintf("| %s | %s | %.0f ms | %.0f ms | %s |", name, f.success(), f.P50, f.P99, greedy)
}

type comparison struct{ alone, beside figures }

// measure starts a new service and a gateway, and lets k6 send the load.
func (s settings) measure(ctx context.Context, dir string, tokens *issuer.Issuer, tier, service string) (usual comparison, greedy figures, err error) {
	var upstream, gateway, admin string
	for _, address := range []*string{&upstream, &gateway, &admin} {
		*address, err = freeAddress()
		if err != nil {
			return usual, greedy, err
		}
	}
	file := filepath.Join(dir, "sluice.yaml")
	text := fmt.Sprintf(config, filepath.Join(dir, "data"), gateway, admin, tokens.URL(), tokens.Audience(),
		"file://"+filepath.Join(dir, "jwks.json"), tier, upstream, service, filepath.Join(dir, "access.log"))
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		return usual, greedy, err
	}
	_, port, err := net.SplitHostPort(upstream)
	if err != nil {
		return usual, greedy, err
	}
	for _, program := range []struct {
		args []string
		url  string // answers with 200 when the program is ready
	}{
		{[]string{s.python, "-B", "-m", "uvicorn", "--app-dir", "loadtest/fairness", "service:app", "--port", port, "--no-access-log"}, "http://" + upstream + "/health"},
		{[]string{s.sluice, "serve", "--config", file}, "http://" + gateway + "/readyz"},
	} {
		var output strings.Builder
		p, err := proc.Start(proc.Spec{Args: program.args, Output: &output})
		if err != nil {
			return usual, greedy, err
		}
		defer p.Stop(2 * time.Second) // the service may still have requests that nobody waits for
		if err := awaitReady(ctx, p, program.url); err != nil {
			p.Stop(time.Second)
			return usual, greedy, fmt.Errorf("%w\n%s", err, output.String())
		}
	}
	if err := startThreads("http://" + upstream + "/report"); err != nil {
		return usual, greedy, err
	}
	return s.load(ctx, dir, "http://"+gateway, tokens)
}

// startThreads makes the service start all its threads, which takes a while on a busy machine.
func startThreads(url string) error {
	const threads = 40
	errs := make(chan error)
	for range threads {
		go func() {
			r, err := http.Get(url)
			if err == nil {
				err = r.Body.Close()
			}
			errs <- err
		}()
	}
	var all error
	for range threads {
		all = errors.Join(all, <-errs)
	}
	return all
}

// load runs k6, and returns what it has measured.
func (s settings) load(ctx context.Context, dir, url string, tokens *issuer.Issuer) (usual comparison, greedy figures, err error) {
	var bearers []string
	for _, tenant := range []string{"greedy", "one", "two", "three"} {
		bearer, err := tokens.Token(issuer.Claims{Tenant: tenant})
		if err != nil {
			return usual, greedy, err
		}
		bearers = append(bearers, bearer)
	}
	out := filepath.Join(dir, "result.json")
	var output strings.Builder
	p, err := proc.Start(proc.Spec{
		Args: []string{s.k6, "run", "--quiet", "--no-color", "--address", "", "loadtest/k6/fairness.js"},
		Env: []string{
			"K6_NO_USAGE_REPORT=true", "BASE_URL=" + url, "TOKENS=" + strings.Join(bearers, " "), "REQUEST_PATH=/items", "SLOW_PATH=/report",
			fmt.Sprintf("DURATION=%d", s.seconds), "OUT=" + out,
		},
		Output: &output,
	})
	if err != nil {
		return usual, greedy, err
	}
	select {
	case <-p.Ended(): // with an error when the usual tenants noticed the greedy one
	case <-ctx.Done():
		p.Stop(time.Second)
		return usual, greedy, ctx.Err()
	}
	text, err := os.ReadFile(out)
	if err != nil {
		return usual, greedy, fmt.Errorf("k6 has no result:\n%s", output.String())
	}
	if err := os.Remove(out); err != nil {
		return usual, greedy, err
	}
	var result map[string]json.RawMessage
	if err := json.Unmarshal(text, &result); err != nil {
		return usual, greedy, err
	}
	for name, f := range map[string]*figures{"usual, alone": &usual.alone, "usual, beside greedy": &usual.beside, "greedy": &greedy} {
		if err := json.Unmarshal(result[name], f); err != nil || f.Requests == 0 {
			return usual, greedy, fmt.Errorf("k6 has no figures of the requests %q: %w\n%s", name, err, text)
		}
	}
	return usual, greedy, nil
}

// awaitReady waits until url answers with 200.
func awaitReady(ctx context.Context, p *proc.Process, url string) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for {
		if r, err := http.Get(url); err == nil {
			_, _ = io.Copy(io.Discard, r.Body) // only the status matters
			r.Body.Close()
			if r.StatusCode == http.StatusOK {
				return nil
			}
		}
		select {
		case <-p.Ended():
			return fmt.Errorf("it ended: %w", p.Err())
		case <-ctx.Done():
			return fmt.Errorf("%s is not ready: %w", url, ctx.Err())
		case <-time.After(50 * time.Millisecond):
		}
	}
}

func freeAddress() (string, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	defer l.Close()
	return l.Addr().String(), nil
}

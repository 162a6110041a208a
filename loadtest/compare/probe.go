package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"strconv"
	"strings"
	"time"

	"sluice/loadtest/compare/load"
)

// probe checks that a contestant has the features that the table claims (invariant 2).
func probe(ctx context.Context, run *running, refused map[string]string) error {
	p := newProber(ctx, run)
	defer p.client.CloseIdleConnections()
	for path, body := range bodies() {
		if got, err := p.get(path, run.tokens[0]); err != nil {
			return err
		} else if http2 := got.major == 2; http2 != (run.over == load.HTTP2) {
			return fmt.Errorf("%s: answers with HTTP/%d", run.name, got.major)
		} else if got.status != http.StatusOK || !bytes.Equal(got.body, body) {
			return fmt.Errorf("%s: GET %s: status %d, %d bytes; want the upstream's %d", run.name, path, got.status, len(got.body), len(body))
		}
	}
	for what, token := range refused {
		mustRefuse := run.verifies || (run.identifies && what != forgedToken)
		if mustRefuse {
			if err := p.refuses(smallPath, what, token); err != nil {
				return err
			}
		}
	}
	if run.identifies {
		if err := p.refuses(smallPath, "missing", ""); err != nil {
			return err
		}
	}
	if run.limits {
		if err := p.counts(); err != nil {
			return err
		}
	}
	if run.logs {
		return p.writesLog()
	}
	return nil
}

// probeDay checks that a node of the ordinary day verifies tokens. The day itself shows that it limits and logs.
func probeDay(ctx context.Context, node *running, refused map[string]string) error {
	p := newProber(ctx, node)
	defer p.client.CloseIdleConnections()
	const path = "/api/items"
	return errors.Join(
		p.refuses(path, "missing", ""),
		p.refuses(path, expiredToken, refused[expiredToken]),
		p.refuses(path, forgedToken, refused[forgedToken]))
}

type prober struct {
	ctx    context.Context
	run    *running
	client *http.Client
	header http.Header // of each request
}

func newProber(ctx context.Context, run *running) *prober {
	return &prober{ctx: ctx, run: run, client: &http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{
		DisableCompression: true, ForceAttemptHTTP2: run.over == load.HTTP2,
		TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, // the certificate was made for this run
	}}}
}

type answer struct {
	major  int // version of HTTP
	status int
	header http.Header
	body   []byte
}

func (p *prober) get(path, token string) (answer, error) { return p.send(path, token, "") }

// send posts the JSON, or sends a GET if it is empty.
func (p *prober) send(path, token, jsonBody string) (answer, error) {
	url := p.run.over.Scheme() + "://" + p.run.site.Address + path
	req, err := http.NewRequestWithContext(p.ctx, http.MethodGet, url, strings.NewReader(jsonBody))
	if err != nil {
		return answer{}, err
	}
	maps.Copy(req.Header, p.header)
	req.Host = p.header.Get("Host") // empty: that of the URL
	if jsonBody != "" {
		req.Method = http.MethodPost
		req.Header.Set("Content-Type", "application/json")
	}
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	res, err := p.client.Do(req)
	if err != nil {
		return answer{}, fmt.Errorf("%s: %w", p.run.name, err)
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	return answer{res.ProtoMajor, res.StatusCode, res.Header, body}, err
}

// refuses checks that an invalid token is answered with 401.
func (p *prober) refuses(path, what, token string) error {
	got, err := p.get(path, token)
	if err != nil {
		return err
	}
	if got.status != http.StatusUnauthorized {
		return fmt.Errorf("%s: a request with a token that is %s is answered with %d, want 401", p.run.name, what, got.status)
	}
	return nil
}

// counts checks that the remaining quota decreases with each request.
func (p *prober) counts() error {
	var left [2]int
	for i := range left {
		got, err := p.get(smallPath, p.run.tokens[0])
		if err != nil {
			return err
		}
		if left[i], err = strconv.Atoi(got.header.Get("X-RateLimit-Remaining")); err != nil {
			return fmt.Errorf("%s: X-RateLimit-Remaining: %w", p.run.name, err)
		}
		if limit := got.header.Get("X-RateLimit-Limit"); limit != strconv.Itoa(quota) {
			return fmt.Errorf("%s: X-RateLimit-Limit is %q, want %d", p.run.name, limit, quota)
		}
	}
	if left[1] >= left[0] {
		return fmt.Errorf("%s: remaining quota %d, then %d: requests are not counted", p.run.name, left[0], left[1])
	}
	return nil
}

// writesLog waits until the access log has a line of JSON, because logs are buffered.
func (p *prober) writesLog() error {
	err := errors.New("stays empty")
	for deadline := time.Now().Add(5 * time.Second); time.Now().Before(deadline); time.Sleep(50 * time.Millisecond) {
		if ctxErr := p.ctx.Err(); ctxErr != nil {
			return ctxErr
		}
		var text []byte
		if text, err = os.ReadFile(p.run.site.Log); err != nil {
			continue
		}
		line, _, whole := bytes.Cut(text, []byte("\n"))
		var record map[string]any
		if !whole {
			err = errors.New("stays empty")
		} else if err = json.Unmarshal(line, &record); err == nil {
			return nil
		} else {
			err = fmt.Errorf("is not JSON: %w: %s", err, line)
		}
	}
	return fmt.Errorf("%s: access log: %w", p.run.name, err)
}

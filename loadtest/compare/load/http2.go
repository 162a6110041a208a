package load

import (
	"bytes"
	"context"
	"fmt"
	"os/exec"
	"regexp"
	"strconv"
	"time"
)

// streamsPerConn is how many requests a client of HTTP/2 has in flight on each connection.
const streamsPerConn = 8

// runHTTP2 runs h2load, which sends one of the tokens with every request. It has half of wrk's connections, and so
// four times as many requests in flight.
func (s *Saturator) runHTTP2(ctx context.Context, d time.Duration) (Result, error) {
	cmd := exec.CommandContext(ctx, s.program,
		"--threads", "1", "--clients", strconv.Itoa(max(1, s.target.Conns/2)), "--max-concurrent-streams", strconv.Itoa(streamsPerConn),
		"--duration", wholeSeconds(d), "--header", "Authorization: Bearer "+s.target.Tokens[0],
		"https://"+s.target.Address+s.target.Path)
	out, err := cmd.CombinedOutput()
	if err != nil {
		return Result{}, fmt.Errorf("h2load: %w: %s", err, bytes.TrimSpace(out))
	}
	return parseH2load(out)
}

var (
	h2loadTime     = regexp.MustCompile(`finished in ([\d.]+)(us|ms|s),`)
	h2loadRequests = regexp.MustCompile(`requests: .* (\d+) done, (\d+) succeeded, (\d+) failed`)
)

// parseH2load reads the summary of h2load. Requests in flight at the end do not count.
func parseH2load(out []byte) (r Result, err error) {
	elapsed, requests := h2loadTime.FindSubmatch(out), h2loadRequests.FindSubmatch(out)
	if elapsed == nil || requests == nil {
		return r, fmt.Errorf("h2load's result cannot be parsed: %q", out)
	}
	if r.Elapsed, err = time.ParseDuration(string(elapsed[1]) + string(elapsed[2])); err != nil {
		return r, err
	}
	done, err := strconv.ParseInt(string(requests[1]), 10, 64)
	if err != nil {
		return r, err
	}
	if r.Requests, err = strconv.ParseInt(string(requests[2]), 10, 64); err != nil {
		return r, err
	}
	r.Errors = done - r.Requests
	return r, nil
}

package cli

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	adminapi "sluice/node/admin/api"
	"sluice/node/admin/logapi"
	"sluice/telemetry/segment"
)

// logSource returns the lines that a query selects, from a gateway or a file.
type logSource interface {
	// search returns lines, newest first.
	search(context.Context) (logapi.Page, error)
	// follow calls emit with lines, oldest first, until it returns false or ctx ends.
	follow(context.Context, func([]byte) bool) error
}

// openLog returns the lines of a file, or without one those of the gateway.
func openLog(target *Target, log, file string, v url.Values) (logSource, error) {
	if file == "" {
		return gatewayLog{target, "/api/v1/logs/" + log, v.Encode()}, target.connect()
	}
	if _, err := os.Stat(file); err != nil {
		return nil, err
	}
	q, faults := logapi.ParseQuery(v, time.Now(), nil)
	if len(faults) > 0 {
		return nil, Usagef("--%s: %s", strings.ReplaceAll(faults[0].Parameter, "_", "-"), faults[0].Detail)
	}
	if !v.Has("limit") {
		q.Limit = 0
	}
	return fileLog{file, q}, nil
}

// gatewayLog reads a log through a gateway's admin API.
type gatewayLog struct {
	*Target
	resource, query string
}

func (l gatewayLog) search(ctx context.Context) (logapi.Page, error) {
	var page logapi.Page
	err := l.get(ctx, l.resource+"?"+l.query, &page)
	return page, err
}

func (l gatewayLog) follow(ctx context.Context, emit func([]byte) bool) error {
	r, err := l.request(ctx, http.MethodGet, l.resource+"/follow?"+l.query, nil)
	if err != nil {
		return err
	}
	resp, err := l.http.Do(r)
	if err != nil {
		return l.unreachable(err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		text, _ := io.ReadAll(io.LimitReader(resp.Body, 1<<20)) // otherwise the status is reported
		return l.failure(resp, text, nil)
	}
	l.operator.warn(resp.Header[adminapi.WarningHeader]...)
	lines := bufio.NewScanner(resp.Body)
	lines.Buffer(make([]byte, 64<<10), 16<<20) // lines of the payload log are long
	for lines.Scan() {
		if len(lines.Bytes()) > 0 && !emit(lines.Bytes()) { // an empty line keeps the connection alive
			return nil
		}
	}
	return cmp.Or(lines.Err(), errors.New("the gateway has ended the stream"))
}

// fileLog reads a log file on this machine.
type fileLog struct {
	path  string
	query segment.Query
}

func (f fileLog) search(ctx context.Context) (logapi.Page, error) {
	var page logapi.Page
	scanned, err := segment.Search(ctx, f.path, f.query, logapi.InLog, func(line []byte) bool {
		page.Items = append(page.Items, slices.Clone(line))
		return true
	})
	page.Next = scanned.Next
	return page, err
}

func (f fileLog) follow(ctx context.Context, emit func([]byte) bool) error {
	return segment.Follow(ctx, f.path, f.query, logapi.InLog, emit)
}

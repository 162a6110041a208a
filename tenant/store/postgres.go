package store

import (
	"cmp"
	"context"
	"database/sql/driver"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"
)

// postgresConnector opens connections to PostgreSQL. It parses the URL for each, and so reads the files with
// certificates and passwords again.
type postgresConnector struct {
	first    string // the URL at the start
	rotated  *atomic.Pointer[Rotation]
	accepted atomic.Pointer[string] // the latest rotated URL that has worked
}

// Driver implements [driver.Connector].
func (*postgresConnector) Driver() driver.Driver { return stdlib.GetDefaultDriver() }

// Connect implements [driver.Connector]. If a rotated password is rejected, it tries the one that worked last, because
// the file may have changed before the server.
func (c *postgresConnector) Connect(ctx context.Context) (driver.Conn, error) {
	rotated := c.rotated.Load()
	if rotated == nil {
		return connectTo(ctx, c.first)
	}
	conn, err := connectTo(ctx, rotated.URL)
	earlier := *cmp.Or(c.accepted.Load(), &c.first)
	if err == nil {
		c.accepted.Store(&rotated.URL)
		rotated.Report(false)
	} else if isDenied(err) && earlier != rotated.URL {
		rotated.Report(true)
		return connectTo(ctx, earlier)
	}
	return conn, err
}

func connectTo(ctx context.Context, url string) (driver.Conn, error) {
	hosts, err := parsePostgresURL(url)
	if err != nil {
		return nil, err
	}
	return connectToFirst(ctx, hosts)
}

// headStart returns how long a host is tried alone. If the URL does not say which kind of server it wants, only the
// order prefers the primary, so that gets more time.
func headStart(host *pgx.ConnConfig) time.Duration {
	if host.ValidateConnect != nil {
		return 250 * time.Millisecond
	}
	return time.Second
}

// connectToFirst tries hosts in their order, and returns the first connection. It begins with the next host when one
// has failed or is slow, so that a silent host does not use up the time of a call.
func connectToFirst(ctx context.Context, hosts []*pgx.ConnConfig) (driver.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	conns := make([]driver.Conn, len(hosts))
	failures := make([]error, len(hosts))
	var attempts sync.WaitGroup
	for i := 0; i < len(hosts) && ctx.Err() == nil; i++ {
		failed := make(chan struct{})
		attempts.Go(func() {
			conns[i], failures[i] = stdlib.GetConnector(*hosts[i], stdlib.OptionAfterConnect(readAnyBytea)).Connect(ctx)
			if failures[i] == nil {
				cancel()
			} else {
				close(failed)
			}
		})
		select {
		case <-ctx.Done():
		case <-failed:
		case <-time.After(headStart(hosts[i])):
		}
	}
	attempts.Wait()
	var first driver.Conn
	for _, conn := range conns {
		if first == nil {
			first = conn
		} else if conn != nil {
			conn.Close()
		}
	}
	if first != nil {
		return first, nil
	}
	return nil, errors.Join(append(failures, ctx.Err())...)
}

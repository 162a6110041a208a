package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"time"

	"sluice/proxy/wire/connlimit"
	"sluice/telemetry"
)

// Limits of the admin listener. Its connections use file descriptors that the clients' listeners leave
// free.
const (
	adminMaxConns      = 256
	adminMaxPerAddress = 128 // so that one address, even this machine's own, does not block the others
	adminMaxIdle       = 64  // idle connections; beyond this number, those that have been idle longest are closed
	adminIdleTimeout   = 2 * time.Minute
)

func (a *app) startAdmin(context.Context) error {
	a.health.Set("starting", errors.New("the node is starting"))
	if a.limits.Shared() && !a.chain.HasPredecessor() { // unready at once, before watchLimits checks for the first time
		a.health.Set("limits", limitsTrouble(a.limits.Stats().Cluster))
	}
	doc := a.startConfig
	if own := doc.Admin.TLS; own != nil {
		var err error
		if a.adminTLS, err = a.certs.Admin(*own); err != nil {
			return fmt.Errorf("%s: %w", doc.Pos("admin.tls"), err)
		}
	}
	socket, err := a.chain.Listen("tcp", doc.Admin.Address)
	if err != nil {
		return fmt.Errorf("%s: %w", doc.Pos("admin.address"), err)
	}
	if err := a.chain.PassOn("tcp", doc.Admin.Address, socket); err != nil {
		socket.Close()
		return fmt.Errorf("%s: %w", doc.Pos("admin.address"), err)
	}
	api := a.newAdmin()
	a.adminSocket = socket
	a.adminServer = &http.Server{
		Handler:           api,
		ReadHeaderTimeout: 5 * time.Second,
		IdleTimeout:       adminIdleTimeout,
		ConnState:         (&idleConns{limit: adminMaxIdle}).observe,
		MaxHeaderBytes:    32 << 10,
		ErrorLog:          slog.NewLogLogger(a.log.Handler(), slog.LevelDebug),
	}
	a.adminServer.RegisterOnShutdown(api.EndStreams)
	if !a.chain.HasPredecessor() { // otherwise the predecessor still responds
		a.serveAdmin()
	}
	return nil
}

func (a *app) serveAdmin() {
	bounds := connlimit.New(new(connlimit.Table), func(r connlimit.Report) {
		a.log.Warn("the admin listener refuses connections", telemetry.KeyClient, r.Client.String(),
			telemetry.KeyCount, r.Count, "limit", r.Limit, "reason", r.Reason.String())
	})
	bounds.Use(connlimit.Rules{Max: adminMaxConns, PerAddress: adminMaxPerAddress, Loopback: true})
	socket := net.Listener(bounds.Listen(a.adminSocket))
	if a.adminTLS != nil {
		socket = newOptionalTLSListener(socket, a.adminTLS, a.adminServer.ReadHeaderTimeout)
	}
	go func() {
		if err := a.adminServer.Serve(socket); !errors.Is(err, http.ErrServerClosed) {
			a.log.Error("admin listener failed", telemetry.KeyError, err)
		}
	}()
}

func (a *app) stopAdmin(ctx context.Context) error {
	defer a.adminSocket.Close() // in case it was never served
	if err := a.adminServer.Shutdown(ctx); err != nil {
		return a.adminServer.Close()
	}
	return nil
}

package main

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"sluice/loadtest/compare/day"
)

// The keys in programs of the rivals, which share a quota by asking Redis for each request. They verify no token, so
// their requests also name the tenant and its tier in headers.
const (
	traefikProgram = "traefik"
	luaProgram     = "nginx-lua"
)

// The files that nginx needs for its script, where Debian installs them.
var (
	luaModules = []string{"/usr/lib/nginx/modules/ndk_http_module.so", "/usr/lib/nginx/modules/ngx_http_lua_module.so"}
	luaRedis   = "/usr/share/lua/5.1/nginx/redis.lua"
)

func (r dayRow) isRival() bool { return r.program == traefikProgram || r.program == luaProgram }

func traefikArguments(s site) []string {
	return []string{
		"--entrypoints.web.address=" + s.Address, "--providers.file.filename=" + s.config,
		"--accesslog.format=json", "--accesslog.filepath=" + s.Log,
		"--accesslog.fields.headers.names." + day.TenantHeader + "=keep",
		"--global.checknewversion=false", "--global.sendanonymoususage=false",
	}
}

// Modules returns the modules that nginx loads.
func (daySite) Modules() []string { return luaModules }

// RedisHost returns the host of Redis's address.
func (s daySite) RedisHost() string {
	host, _, _ := strings.Cut(s.Redis, ":")
	return host
}

// RedisPort returns the port of Redis's address.
func (s daySite) RedisPort() string {
	_, port, _ := strings.Cut(s.Redis, ":")
	return port
}

// checkRival returns an error unless every node forwards a request. Traefik listens before it has its routes.
func (d *deployment) checkRival(ctx context.Context) error {
	for _, node := range d.nodes {
		p := newProber(ctx, node)
		p.header = day.ProbeHeader()
		got, err := p.get("/api/items", "")
		p.client.CloseIdleConnections()
		if err != nil {
			return err
		}
		if got.status != http.StatusOK {
			return fmt.Errorf("%s: a request below its quota is answered with %d", node.name, got.status)
		}
	}
	return nil
}

// proveSharing plays a plan of Day.Overrun, and returns an error unless the nodes together admit one quota. The greedy
// tenants cannot show this for Traefik, which refills a bucket that has not been used for some seconds.
func (d *deployment) proveSharing(ctx context.Context, overrun day.Plan) error {
	start := time.Now()
	outcomes, err := d.play(ctx, gentle(d.row.redisRTT), overrun, func(time.Time) error { return nil })
	if err != nil {
		return err
	}
	tenant := overrun.Tenants[0]
	quota := int64(tenant.Tier.PerHour)
	refilled := int64(0)
	if d.row.program == traefikProgram { // the others count in a fixed window
		refilled = 1 + int64(time.Since(start).Hours()*float64(quota))
	}
	tally := overrun.Tally(outcomes, 0, 0)
	admitted := tally.GreedyAdmitted[tenant.Name]
	if admitted < quota || admitted > quota+refilled || tally.Failed > 0 {
		return fmt.Errorf("%s: of %d requests with a quota of %d, the nodes admitted %d, and %d failed",
			d.row.name, len(outcomes), quota, admitted, tally.Failed)
	}
	return nil
}

// Command sluice is an API gateway for multi-tenant platforms.
//
//go:debug x509usefallbackroots=1
package main

import (
	"context"
	"net"
	"os"

	"github.com/spf13/cobra"

	"sluice/cmd/cli"
	"sluice/cmd/demo"
	"sluice/conf"
	"sluice/node"
	"sluice/telemetry"
)

// version is set by the linker (make build). Without that, as after go install, it follows from what Go read from git.
var version string

func main() {
	version = telemetry.ReadBuild(version).Version
	resolvers := &nameServers{resolvConf: "/etc/resolv.conf"}
	net.DefaultResolver.Dial = resolvers.dial
	os.Exit(cli.Run(context.Background(), newRoot(), os.Args[1:]))
}

func newRoot() *cobra.Command {
	return cli.New(cli.Commands{
		Build:    telemetry.ReadBuild(version),
		Compile:  node.Check,
		Offline:  func(doc *conf.Document) (cli.Offline, error) { return node.OpenOffline(doc) },
		Demo:     demo.Command(),
		Serve:    newServe(),
		Drain:    newDrain(),
		Database: newDatabase(),
	})
}

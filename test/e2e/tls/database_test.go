package tls

import (
	"fmt"
	"strings"
	"testing"

	"sluice/internal/testkit"
	"sluice/internal/testkit/pgtest"
	"sluice/test/internal/cli"
)

const databaseConfig = `
node: {data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
trusted_ca: "{{.CA}}"
store: {url: "{{.Database}}"}
routes: [{path: /ping, respond: pong}]
`

// Anybody can get a certificate from one of the system's CAs, so only the name tells the database from an impostor.
func TestVerifyCAChecksTheNameOfTheDatabaseUnlessItHasARoot(t *testing.T) {
	t.Parallel()
	server, files := pgtest.StartTLS(t)
	for _, c := range []struct {
		name, host, root string
		code             int
		says             string
	}{
		{name: "its own name", host: "sluice", says: "acme"},
		{name: "another name with a root", host: "other", root: files.CA, says: "acme"},
		{name: "another name", host: "other", code: 1, says: "certificate is valid for sluice, not other"},
	} {
		t.Run(c.name, func(t *testing.T) {
			url := fmt.Sprintf(
				"postgres://sluice@%s/postgres?hostaddr=127.0.0.1&sslmode=verify-ca&sslrootcert=%s&sslcert=%s&sslkey=%s",
				strings.Replace(server.Addr(), "127.0.0.1", c.host, 1), c.root, files.Cert, files.Key)
			g := testkit.StartGateway(t, databaseConfig, map[string]any{"CA": files.CA, "Database": url})
			cli.Says(t, c.code, []string{c.says}, "tenant", "set", "acme", "--notes", c.name, "-c", g.Config)
		})
	}
}

package cluster

import (
	"database/sql"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/internal/testkit/pgtest"
	"sluice/limiter/redis/redistest"
	"sluice/test/internal/cli"
)

func TestNewConnectionsUseARotatedPassword(t *testing.T) {
	t.Parallel()
	postgres := pgtest.Start(t)
	db := must.Get(sql.Open("pgx", postgres.URL))
	defer db.Close()
	execute := func(statement string) {
		t.Helper()
		if _, err := db.Exec(statement); err != nil {
			t.Fatal(err)
		}
	}
	execute("CREATE ROLE gateway LOGIN SUPERUSER PASSWORD 'first-one'")
	var rules string
	must.Do(db.QueryRow("SHOW hba_file").Scan(&rules))
	must.Do(os.WriteFile(rules, []byte("host all gateway all scram-sha-256\nhost all all all trust\n"), 0o600))
	execute("SELECT pg_reload_conf()")
	redis := redistest.Start(t)
	redis.Do("ACL", "SETUSER", "gateway", "on", ">first-one", "~*", "+@all")

	file := filepath.Join(t.TempDir(), "password")
	must.Do(os.WriteFile(file, []byte("first-one"), 0o600))
	g := testkit.StartGateway(t, `
node: {data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
limits: {key: "{{.Secret}}"}
store: {url: "{{.Store}}"}
redis: {addresses: ["{{.Redis}}"], username: gateway, password: "${file:{{.File}}}"}
`, map[string]any{
		"Store": strings.Replace(postgres.URL, "sluice@", "gateway:${file:"+file+"}@", 1),
		"Redis": redis.Address, "File": file,
	})

	changeServers := func(password string) {
		execute("ALTER ROLE gateway PASSWORD '" + password + "'")
		redis.Do("ACL", "SETUSER", "gateway", "resetpass", ">"+password)
	}
	changeFile := func(password string) {
		must.Do(os.WriteFile(file+".new", []byte(password), 0o600))
		must.Do(os.Rename(file+".new", file))
		if out, code := cli.Combined(t, "reload", "-c", g.Config); code != 0 || strings.Contains(out, "upgrade") {
			t.Fatalf("sluice reload: exit %d: %s", code, out)
		}
	}
	changeServers("second-one")
	changeFile("second-one")
	awaitNewConnections(t, g, execute, redis)

	changeFile("mistyped")
	changeFile("third-one")
	awaitNewConnections(t, g, execute, redis)
	readiness := func() string { return string(testkit.NewClient(t, g.AdminURL).Get("/readyz").Body) }
	if got := readiness(); !strings.Contains(got, `"store password"`) || !strings.Contains(got, `"redis password"`) {
		t.Errorf("with an earlier password in use, /readyz is %s; want a problem for each server", got)
	}
	changeServers("third-one")
	awaitNewConnections(t, g, execute, redis)
	if got := readiness(); strings.Contains(got, ` password"`) {
		t.Errorf("with the present password in use, /readyz is %s", got)
	}
}

// awaitNewConnections ends the gateway's connections to PostgreSQL and Redis, and waits until it reaches both again.
func awaitNewConnections(t *testing.T, g *testkit.Gateway, execute func(statement string), redis *redistest.Server) {
	t.Helper()
	execute("SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE usename = 'gateway'")
	redis.Do("CLIENT", "KILL", "USER", "gateway")
	calls := redis.Calls("evalsha")
	g.Eventually(testkit.Timeout, func() error {
		if out, code := cli.Combined(t, "tenant", "set", "acme", "--name", "Acme", "-c", g.Config); code != 0 {
			return fmt.Errorf("PostgreSQL is not reached: %s", out)
		}
		return nil
	})
	testkit.Await(t, "the gateway calls Redis again", func() bool { return redis.Calls("evalsha") > calls })
}

package cluster

import (
	"database/sql"
	"path/filepath"
	"regexp"
	"testing"

	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/internal/testkit/pgtest"
	"sluice/test/internal/cli"
	"sluice/test/internal/gateways"
)

func TestSQLiteRejectsChangesWhileAMemberHasAnotherDatabase(t *testing.T) {
	t.Parallel()
	const suspend, refusal = "tenant suspend acme --create --reason abuse", "uses another database"
	for _, kind := range []string{"file", "copy", "postgres"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			file, otherFile := filepath.Join(t.TempDir(), "sluice.db"), filepath.Join(t.TempDir(), "sluice.db")
			tasks, _ := newTasks(t, 2, "sqlite://"+file)
			own, other := tasks.Nodes[0], tasks.Nodes[1]
			own.Start()
			other.Vars["Store"] = "sqlite://" + otherFile
			switch kind {
			case "copy":
				db := must.Get(sql.Open("sqlite", file))
				defer db.Close()
				must.Get(db.Exec("VACUUM INTO $1", otherFile))
			case "postgres":
				other.Vars["Store"] = pgtest.Start(t).URL
			}
			other.Start()
			gateways.AwaitMembers(t, tasks.Nodes)

			for _, g := range tasks.Nodes {
				testkit.Await(t, "the report of "+g.Name, func() bool {
					out, _ := cli.Combined(t, "status", "-c", g.Config)
					return databasesDiffer.MatchString(out)
				})
			}
			for _, line := range []string{
				suspend, "tenant set acme --create --notes n --dry-run", "tier set gold --requests 5 --dry-run",
				"tier set gold --requests 5", "tenant delete acme",
			} {
				wantCommand(t, own, 1, refusal, line)
			}
			wantCommand(t, own, 0, "", "ban create 192.0.2.7 --for 1h --reason abuse")
			wantCommand(t, own, 0, "", "tenant bypass create --all --for 1h --reason drill")
			cli.Says(t, 0, []string{"drill"}, "config", "audit", "-c", own.Config)
			if kind == "postgres" {
				wantCommand(t, other, 0, "", suspend)
			}

			wantCommand(t, other, 0, "", "drain")
			wantCommand(t, own, 0, "", suspend)
		})
	}
}

var databasesDiffer = regexp.MustCompile(`its\s+database\s+is\s+not\s+that\s+of\s+gw-`)

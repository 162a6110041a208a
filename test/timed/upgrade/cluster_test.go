package upgrade

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
	"sluice/test/internal/bound"
	"sluice/test/internal/cli"
	"sluice/test/internal/drill"
)

// TestUpgradesKeepQuotasOfACluster sends ten times a tenant's rate, evenly to three nodes, during five upgrades. In
// each window, at most the limit may be admitted, and at most 1 % less. No peer may see a member fail.
func TestUpgradesKeepQuotasOfACluster(t *testing.T) {
	bound.WaitsOutWindows(t)
	authorities := map[string]bool{"no redis": false}
	if long.On() {
		authorities["redis"] = true
	}
	for name, redis := range authorities {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			const upgrades = 5
			f := drill.Start(t, drill.Options{Nodes: 3, Redis: redis, Partition: "strict"})
			l := f.Send(drill.Flow{Tier: "hot", Limit: drill.HotLimit, Rate: 10 * drill.HotLimit / drill.TierWindow.Seconds()})
			l.AwaitAdmissions(t, 20)
			for i := range upgrades {
				m := f.Nodes[i%len(f.Nodes)]
				out, code := cli.Combined(t, "reload", "--upgrade", "-c", m.Config)
				if code != 0 {
					t.Fatalf("exit %d: %s", code, out)
				}
				time.Sleep(drill.TierWindow / 3) // upgrades at several points of a window
			}
			l.AwaitAdmissions(t, 20)
			answers := l.End()
			l.Verdict(t, answers, 0)

			var admitted []time.Duration
			for _, a := range answers {
				if a.Status == http.StatusOK {
					admitted = append(admitted, a.To)
				}
			}
			slices.Sort(admitted)
			span := admitted[len(admitted)-1] - admitted[0]
			windows := int(span / drill.TierWindow)
			got, _ := slices.BinarySearch(admitted, admitted[0]+time.Duration(windows)*drill.TierWindow)
			t.Logf("%d upgrades of 3 nodes in %v: %d admitted in %d windows, that is %.2f %% of the limit; %v later than possible on average", upgrades,
				span.Round(time.Second), got, windows, 100*float64(got)/float64(windows*drill.HotLimit), behind(admitted, drill.HotLimit, drill.TierWindow))
			if want := windows * drill.HotLimit; got < want*99/100 {
				bound.TooMany(t, want-got, want, "%d admitted in %d windows, want %d, or 1 %% less", got, windows, want)
			}
			checkNoMemberFailed(t, f)
		})
	}
}

// checkNoMemberFailed checks that no node has seen another one fail, and that every node sees all members as alive.
func checkNoMemberFailed(t *testing.T, f *drill.Cluster) {
	t.Helper()
	for _, m := range f.Nodes {
		updates := 0
		for _, event := range regexp.MustCompile(`"member ([a-z ]+)"`).FindAllStringSubmatch(m.Output(), -1) {
			switch event[1] {
			case "updated":
				updates++
			case "joined":
			default:
				t.Errorf("%s reports a member as %s during upgrades", m.Name, event[1])
			}
		}
		if updates == 0 {
			t.Errorf("%s saw no upgrade", m.Name)
		}
		text := string(testkit.NewClient(t, m.AdminURL).Get("/metrics").Want(200).Body)
		if want := fmt.Sprintf("\nsluice_cluster_members{state=\"alive\"} %d\n", len(f.Nodes)); !strings.Contains(text, want) {
			t.Errorf("%s does not see all members alive", m.Name)
		}
	}
}

package cli

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"sluice/conf"
	"sluice/internal/must"
	"sluice/internal/wait"
	"sluice/node/admin"
	"sluice/node/admin/clusterapi"
	"sluice/node/upgrade"
)

// runUpgrade upgrades the gateway on this machine that runs with the configuration at path. It needs no admin API, so
// it also works when the address or the token of that have changed.
func runUpgrade(cmd *cobra.Command, path string, out *Output) error {
	ctx, cancel := context.WithTimeout(cmd.Context(), must.Get(cmd.Flags().GetDuration("wait")))
	defer cancel()
	path = FindConfig(path)
	doc, err := LoadSettings(path, "node.data_dir")
	if err != nil {
		return err
	}
	pid, err := upgrade.RunningPID(doc)
	if err != nil {
		return err
	}
	doc, _, problems := conf.LoadSources(path, upgrade.VariablesOf(pid)) // as the successor will read it
	if problems.Err() != nil {
		if err := PrintProblems(os.Stderr, path, problems); err != nil {
			return err
		}
		fmt.Fprintln(os.Stderr, "Nothing was changed: the running gateway goes on.")
		return ErrReported
	}
	if err := PrintProblems(os.Stderr, path, lastWarnings(ctx, doc, problems)); err != nil {
		return err
	}
	done, err := upgrade.Request(ctx, out.Text(cmd), doc, pid)
	if err != nil {
		return err
	}
	return out.Result(cmd, done)
}

// lastWarnings returns the warnings of the file, and the running gateway's further ones about its last change. The
// successor has no previous file, and cannot give those. A gateway that does not respond may need the upgrade all the more.
func lastWarnings(ctx context.Context, doc *conf.Document, warnings conf.Problems) conf.Problems {
	token, err := admin.ReadToken(doc)
	if err != nil || token == "" {
		return warnings
	}
	target := Target{admin: adminURL(&doc.Admin), token: token.Reveal(), timeout: 5 * time.Second}
	running := ownConfig(ctx, &target)
	for running != nil && running.Hash != doc.Hash() && isJustSaved(doc) && wait.Sleep(ctx, 50*time.Millisecond) == nil {
		running = ownConfig(ctx, &target)
	}
	if running == nil {
		return warnings
	}
	for _, w := range running.Warnings {
		isSame := func(p conf.Problem) bool { return p.Path == w.Path && p.Message == w.Message }
		if !slices.ContainsFunc(warnings, isSame) {
			warnings = append(warnings, w)
		}
	}
	return warnings
}

// ownConfig returns the state of the configuration on the node that is called, or nil.
func ownConfig(ctx context.Context, target *Target) *clusterapi.NodeConfig {
	var cluster struct{ Nodes []clusterapi.Node }
	if err := target.callOnce(ctx, http.MethodGet, "/api/v1/cluster/nodes", nil, &cluster, nil); err != nil {
		return nil
	}
	for _, n := range cluster.Nodes {
		if n.Self {
			return n.Config
		}
	}
	return nil
}

// applyTime is how long a running gateway usually takes at most to apply a file that was saved.
const applyTime = 2 * time.Second

// isJustSaved reports whether the gateway may be about to apply the document, as when a script saves it and upgrades.
func isJustSaved(doc *conf.Document) bool {
	return slices.ContainsFunc(doc.Sources().Files(), func(path string) bool {
		info, err := os.Stat(path)
		return err == nil && time.Since(info.ModTime()).Abs() < applyTime
	})
}

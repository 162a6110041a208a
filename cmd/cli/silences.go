package cli

import (
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"sluice/telemetry/alert"
)

func newSilence() *cobra.Command {
	cmd := newCommand("silence", "Stop notifications of some alerts for a while")
	cmd.Long = "Receivers get no notifications of silenced alerts. sluice alert list still shows them."
	cmd.Example = `  sluice alert silence create --rule p99 --label route=/search --for 2h --reason "reindexing"
  sluice alert silence list`
	a := newAPI(Group(cmd))
	cmd.AddCommand(silenceCreate(a), silenceList(a), silenceDelete(a))
	return cmd
}

func silenceCreate(a api) *cobra.Command {
	cmd := newCommand("create", "Stop notifications of some alerts for a while")
	f := cmd.Flags()
	f.String("rule", "", "alerts of this rule")
	pairs := f.StringArray("label", nil, "alerts with this label, such as route=/search or node=gw-1; can be repeated")
	f.String("for", "", "how long, such as 1h or 7d; at most 30d (required)")
	addReason(addCreate(cmd))
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		body := given(cmd, "rule", "for", "reason")
		labels := members{}
		for _, pair := range *pairs {
			name, value, ok := strings.Cut(pair, "=")
			if !ok {
				return Usagef("--label is NAME=VALUE, not %q", pair)
			}
			labels[name] = value
		}
		if len(labels) > 0 {
			body["labels"] = labels
		}
		return view[alert.Silence]{a, printSilences}.show(cmd, http.MethodPost, "/api/v1/silences", body)
	}
	return cmd
}

func silenceList(a api) *cobra.Command {
	cmd := newCommand("list", "List the silences in force")
	return view[alert.Silence]{a, printSilences}.listing(cmd, "silences")
}

func silenceDelete(a api) *cobra.Command {
	cmd := newCommand("delete SILENCE", "End a silence")
	return a.deleting(cmd, itemIn("silences"), saying("The silence %s has ended."))
}

var printSilences = tableOf("SILENCE\tRULE\tLABELS\tLEFT\tBY\tREASON", func(s alert.Silence) []any {
	var labels []string
	for _, name := range slices.Sorted(maps.Keys(s.Labels)) {
		labels = append(labels, name+"="+s.Labels[name])
	}
	return []any{s.ID, orDash(s.Rule), orDash(strings.Join(labels, ",")), time.Until(s.Until).Round(time.Second), s.By,
		s.Reason}
})

package cli

import (
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/spf13/cobra"

	"sluice/node/admin/clusterapi"
)

func newLoss() *cobra.Command {
	loss := Group(newCommand("loss", "Recover from a loss of the counts of quotas"))
	a := oneOf(newAPI(loss), printLifted)
	lift := newCommand("lift", "Open the quotas that are closed because their counts were lost")
	lift.Long = `With limits.partition: strict, a quota counts as used up for one window when
all nodes with its count are lost. lift lets such quotas go on with the counts
that are known, so what only the lost nodes knew may be admitted again.`
	addOptionalReason(lift)
	lift.RunE = func(cmd *cobra.Command, _ []string) error {
		return a.show(cmd, http.MethodPost, "/api/v1/cluster/losses:lift", nil)
	}
	loss.AddCommand(lift)
	return loss
}

func printLifted(w io.Writer, l *clusterapi.LiftedLosses) {
	fmt.Fprintf(w, "Losses before %s are lifted. All nodes open these quotas within seconds.\n", l.Before.Format(time.RFC3339))
}

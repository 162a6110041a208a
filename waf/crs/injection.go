package crs

import (
	"github.com/corazawaf/coraza/v3/experimental/plugins/plugintypes"

	"sluice/waf/prefilter"
)

// linearSQLi replaces the engine's @detectSQLi, which can take quadratic time, in built-in and custom rules.
type linearSQLi struct{}

func newLinearSQLi(plugintypes.OperatorOptions) (plugintypes.Operator, error) {
	return linearSQLi{}, nil
}

// Evaluate implements [plugintypes.Operator].
func (linearSQLi) Evaluate(tx plugintypes.TransactionState, value string) bool {
	found, fingerprint := prefilter.IsSQLi(value)
	if found {
		tx.CaptureField(0, fingerprint)
	}
	return found
}

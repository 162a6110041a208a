package policies

import (
	"fmt"
	"strings"

	"sluice/telemetry"
	"sluice/tenant/store"
)

// namedLostChanges is how many lost changes the node's problem names.
const namedLostChanges = 3

// reportLost makes the node degraded while it enforces changes that the database has lost.
func (p *Policies) reportLost(changes []store.LostChange) {
	err := lostError(changes)
	p.o.Health.Degrade("lost changes", err)
	if err == nil {
		p.o.Log.Info("this node enforces no lost change any more")
		return
	}
	p.o.Log.Error("the database has lost changes that this node enforces", telemetry.KeyError, err, "count", len(changes))
}

func lostError(changes []store.LostChange) error {
	if len(changes) == 0 {
		return nil
	}
	var names []string
	for _, c := range changes[:min(len(changes), namedLostChanges)] {
		names = append(names, fmt.Sprintf("the %s of the %s %q", c.Change, c.Kind, c.ID))
	}
	if more := len(changes) - len(names); more > 0 {
		names = append(names, fmt.Sprintf("and %d more", more))
	}
	return fmt.Errorf("the database has lost %s, which this node still enforces; make each change again, or discard it: "+
		"see sluice cluster lost-change list", strings.Join(names, ", "))
}

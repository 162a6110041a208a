package upgrade

import (
	"fmt"
	"regexp"
)

// OldestVersion is the oldest release that works beside this version: in one cluster, and on the other side of a
// handover. It works beside all earlier releases itself.
const OldestVersion = "0.11.0"

// beforeOldest matches how the releases before [OldestVersion] name themselves: by their number, such as
// v0.10.0-dev.20270104120000.gf2c7db6, or by their commit alone. Their messages do not tell them from 0.11.0.
var beforeOldest = regexp.MustCompile(`^(v?0\.([1-9]|10)\.\d|` +
	`056493c|ac9e0d1|0516d32|30eff10|35aad04|b64c779|60e6cc9|7d16e93|b5027b5|f2c7db6)`)

// TooOld reports whether a process of the version other is too old to work beside one of the version own. Whoever
// builds sluice may choose any name for a version. So an unknown name passes, and so does every name if own is itself
// that of an old release.
func TooOld(other, own string) bool {
	return beforeOldest.MatchString(other) && !beforeOldest.MatchString(own)
}

// checkVersion returns an error if the process on the other side of a handover is too old.
func (c *Chain) checkVersion(other string) error {
	if !TooOld(other, c.version) {
		return nil
	}
	return fmt.Errorf("version %s is too old for a handover with %s: in a cluster, bring all nodes to %s first; "+
		"for a single node, a restart suffices", other, c.version, OldestVersion)
}

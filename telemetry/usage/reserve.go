package usage

import "strings"

// What requests take beyond a limit is counted in cells of their own, which have no requests and a unit that names the
// limit. So the format of cells needs no more numbers, and earlier versions can fold them.

// Kinds of reserves.
const (
	Credits = "credits" // that the tenant has bought
	Overage = "overage" // that it will be billed for
)

// ReserveUnit returns the unit of the cells that count a reserve of a limit. unit is what the limit counts; "": requests.
func ReserveUnit(kind, limit, unit string) string { return kind + ":" + unit + ":" + limit }

// Reserve returns the arguments of [ReserveUnit]. kind is empty for the unit of a cost, which has no colon.
func Reserve(cellUnit string) (kind, limit, unit string) {
	kind, rest, found := strings.Cut(cellUnit, ":")
	if !found {
		return "", "", cellUnit
	}
	unit, limit, _ = strings.Cut(rest, ":")
	return kind, limit, unit
}

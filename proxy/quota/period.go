package quota

import (
	"slices"

	"sluice/tenant/store"
)

// UseMonthZones takes the zones of months from objects of the store. If all is true, there are no other objects.
func (n *Node) UseMonthZones(objects []store.Object, all bool) {
	at := slices.IndexFunc(objects, func(o store.Object) bool { return o.Kind == store.KindMonthZones })
	switch {
	case at >= 0:
		n.monthZones.Store(new(store.MonthZonesIn(objects[at].Body)))
	case all:
		n.monthZones.Store(nil)
	}
}

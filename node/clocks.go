package node

import "sluice/internal/clock"

// otherClocks returns the time by the clocks of the other nodes and of the database.
func (a *app) otherClocks() (list []clock.Reading) {
	if member := a.gossip.Current(); member != nil {
		for name, at := range member.Clocks() {
			list = append(list, clock.Reading{Name: name, Time: at})
		}
	}
	if a.policies == nil { // the node is being built
		return list
	}
	if at, known := a.policies.Store.Clock(); known {
		list = append(list, clock.Reading{Name: "the database", Time: at})
	}
	return list
}

package sim

// uncopiedUses are the uses of a key by a node that has crashed while it was the only owner.
type uncopiedUses struct {
	key  int
	n    int64
	atNS int64 // of the crash
}

// noteUncopiedUses notes what a node takes with it if it crashes now.
func (n *node) noteUncopiedUses() {
	if !n.alive || !n.node.OwnsAlone() {
		return
	}
	for _, k := range n.w.keysOf(n) {
		n.w.uncopied = append(n.w.uncopied, uncopiedUses{k, n.node.Count(n.clock(), key(k)).Own, n.w.now})
	}
}

// uncopiedInWindow is the sum of a key's uncopied uses that may be in the trailing window.
func (s *Simulation) uncopiedInWindow(k int) (sum int64) {
	for _, u := range s.uncopied {
		if u.key == k && s.inWindow(u.atNS) {
			sum += u.n
		}
	}
	return sum
}

package lease

// keyMap is a map by key that also has a list, so that a node can go through it a few entries at a time.
// There may be millions of entries. A Go map would take 40 bytes for each; this takes 4 to 11, and 8 for the
// list.
type keyMap[T interface{ name() Key }] struct {
	list  []T
	parts [256]keyMapPart // by the key's last byte, so that growing a part is quick
}

// keyMapPart is one part of the index: an open-addressing hash table of positions in the list, counted from
// 1.
type keyMapPart struct {
	slots []uint32 // their number is a power of two; 0: free
	taken int
}

func (p *keyMapPart) start(k Key) int { return int(k[0]*0x9e3779b97f4a7c15>>32) & (len(p.slots) - 1) }

func (p *keyMapPart) next(i int) int { return (i + 1) & (len(p.slots) - 1) }

func (m *keyMap[T]) part(k Key) *keyMapPart { return &m.parts[k[1]>>56] }

// slot returns the slot of k, or the free one where it belongs. p must have a free slot.
func (m *keyMap[T]) slot(p *keyMapPart, k Key) int {
	i := p.start(k)
	for p.slots[i] != 0 && m.list[p.slots[i]-1].name() != k {
		i = p.next(i)
	}
	return i
}

// get returns the entry of k, or the zero T.
func (m *keyMap[T]) get(k Key) (x T) {
	if p := m.part(k); p.taken > 0 {
		if at := p.slots[m.slot(p, k)]; at != 0 {
			return m.list[at-1]
		}
	}
	return x
}

// add appends x, whose key must be new.
func (m *keyMap[T]) add(x T) {
	p := m.part(x.name())
	if 4*(p.taken+1) > 3*len(p.slots) {
		old := p.slots
		p.slots = make([]uint32, max(4, 2*len(old)))
		for _, at := range old {
			if at != 0 {
				p.slots[m.slot(p, m.list[at-1].name())] = at
			}
		}
	}
	i := m.slot(p, x.name())
	m.list = append(m.list, x)
	p.slots[i] = uint32(len(m.list))
	p.taken++
}

// drop removes the entry at a position in the list, and moves the last entry there.
func (m *keyMap[T]) drop(at int) {
	k, last := m.list[at].name(), len(m.list)-1
	p := m.part(k)
	hole := m.slot(p, k)
	if at != last {
		k := m.list[last].name()
		p := m.part(k)
		p.slots[m.slot(p, k)] = uint32(at + 1)
		m.list[at] = m.list[last]
	}
	// Close the gap: entries that were placed further on because their slot was taken move up.
	for i := p.next(hole); p.slots[i] != 0; i = p.next(i) {
		from := p.start(m.list[p.slots[i]-1].name())
		if (i-from)&(len(p.slots)-1) >= (i-hole)&(len(p.slots)-1) {
			p.slots[hole], hole = p.slots[i], i
		}
	}
	p.slots[hole] = 0
	p.taken--
	var none T
	m.list[last] = none
	m.list = m.list[:last]
}

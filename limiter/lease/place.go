package lease

import "math/bits"

// rendezvous is the score of an owner for a key: two folded multiplications over the half of the owner's name
// that stays the same over restarts.
func rendezvous(m Member, k Key) uint64 {
	h, l := bits.Mul64(uint64(nodeOf(m))^0xa0761d6478bd642f, k[0]^0xe7037ed1a0b428db)
	h, l = bits.Mul64(h^l^0x8ebc6af09c88c6e3, k[1]+0x589965cc75374cc3)
	return h ^ l
}

// rank returns the three owners with the highest scores for a key; 0 where there are fewer.
func rank(owners []Member, k Key) (top [3]Member) {
	var scores [len(top)]uint64
	for _, m := range owners {
		s := rendezvous(m, k)
		for i := range top {
			if top[i] == 0 || s > scores[i] {
				copy(top[i+1:], top[i:])
				copy(scores[i+1:], scores[i:])
				top[i], scores[i] = m, s
				break
			}
		}
	}
	return top
}

// place returns a key's owner and its replica; 0 where there is none.
func place(owners []Member, k Key) (owner, replica Member) {
	top := rank(owners, k)
	return top[0], top[1]
}

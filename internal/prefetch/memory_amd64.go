package prefetch

// memory prefetches the cache lines of n bytes at an address.
func memory(address, n uintptr)

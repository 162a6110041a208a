package upstream

// Serving returns the [Endpoint.ID] of each endpoint that gets new requests: the available ones, or those that are
// tried while none is. Backups count only in place of the others, and half-open endpoints do not count.
func (s *Service) Serving() []uint64 {
	members := s.table.Load().members
	ids := make([]uint64, len(members))
	for i, m := range members {
		ids[i] = m.ID()
	}
	return ids
}

// SomeURLs returns the URLs of up to n endpoints that get new requests.
func (s *Service) SomeURLs(n int) (urls []string) {
	members := s.table.Load().members
	for _, m := range members[:min(n, len(members))] {
		urls = append(urls, m.URL())
	}
	return urls
}

package shardmap

// Update returns m with the changes. A nil value removes its key. The map of changes is emptied of those.
func Update[V any](m Map[*V], changes map[string]*V) Map[*V] {
	var gone []string
	for key, value := range changes {
		if value == nil {
			gone = append(gone, key)
			delete(changes, key)
		}
	}
	return m.With(changes, gone...)
}

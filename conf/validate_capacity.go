package conf

func (v *validator) capacity(path string, c *Capacity) {
	if c != nil && c.Requests > 0 && c.PerReplica > 0 {
		v.errorf(path+".per_replica", "keep one of them", "requests and per_replica are both given")
	}
}

package caller

// UseRules replaces the rules of an accepted request. An open stream has none, so that it keeps no configuration alive.
func (x *Identification) UseRules(rules *Rules) { x.rules = rules }

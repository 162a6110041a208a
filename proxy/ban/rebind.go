package ban

// UseRules replaces the rules of an accepted request. An open stream has none, so that it keeps no configuration alive.
func (c *Check) UseRules(rules *Rules) { c.rules, c.view = rules, View{} }

package actions

var securityActions = []action{}

var securityOthers = map[string][]string{}

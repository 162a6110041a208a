package actions

var customerActions = []action{}

var customerOthers = map[string][]string{}

package actions

var keyActions = []action{}

var keyOthers = map[string][]string{}

package actions

var operationActions = []action{}

var operationOthers = map[string][]string{}

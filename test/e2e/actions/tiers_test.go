package actions

var tierActions = []action{}

var tierOthers = map[string][]string{}

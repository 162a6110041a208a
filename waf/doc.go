// Package waf has no code. The packages below it decide whether a request is safe. They know nothing of package proxy,
// which calls them in the stages ban, waf and validate.
//
//	geo           the country and the autonomous system of an address
//	bans          bans and the allowlist, shared by all nodes
//	detector      finds callers who attack, and bans them
//	crs           the Core Rule Set on Coraza, with a limit of work
//	prefilter     excludes rules that cannot match a request, so that most requests need no engine
//	dfa, seclang  automata and the rule language, for prefilter
//	transform     the transformations of rules, for prefilter
//	openapi       checks requests against the document of a service
//	event         the security log
package waf

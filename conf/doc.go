// Package conf defines the configuration: its types, how a file is read into them, and the messages about
// errors in a file.
//
//	bytes ─ syntax ─▶ YAML tree ─ decode ─▶ Document ─ derive ─▶ ─ validate ─▶ *Document
//	           │                    │                                │
//	           └────────────────────┴──── Problems ◀─────────────────┘
//	                                (all of them, with line, column and the valid values)
//
// The strict decoder, the JSON Schema ([Schema]) and the manual's tables of settings are generated from the tags and
// comments of the fields in document*.go. Every constant default is written there, too. A comment gives the reason for
// a default only if that helps to choose a value, or records a constraint. Defaults that depend on other settings are
// computed in defaults.go.
//
// # Files
//
// The prefix of a file's name says what the file does:
//
//	document*   declare the settings, with a file for each topic
//	load*       are the entry points, and run the steps above
//	syntax*     parse the text as YAML or JSON, and locate its syntax errors
//	decode*     fill a Document from the YAML tree
//	default*    derive defaults from other settings, and find issuers that come from a variable's default
//	validate*   check what the types cannot express, with a file for each topic
//	route_*     compare routes: their precedence, their overlaps, and the protections that they have
//	lockouts*   find the callers that an edit of the file locks out
//	alert*      parse the conditions of alert rules
//
// Most other files define one type of value, such as period.go and secret.go, or belong to one of these groups:
//
//	include.go, expand.go, sources.go           read included files and variables
//	fields.go, scalar.go, value_checks.go       read the tags of fields, and decode and check single values
//	problem.go, report.go, render.go, mask.go   collect problems, and print them without secrets
//	changes.go, side_effects.go                 compare two documents for a reload
//	effective.go, schema.go, descriptions.go    write a document as YAML, and the settings as a JSON Schema
//	kubernetes.go, objects.go                   add objects of the Gateway API to a document
//
// # Precedence of routes
//
// A route matches only if all its conditions hold. If several routes match, these criteria decide, in this order:
//
//  1. host: exact, then the longer wildcard, then any
//  2. path, segment by segment from the left: literal (or the end of an exact pattern), then {name}, then *; so
//     the longer prefix wins
//  3. the larger number of headers
//  4. method: named, then GET in place of HEAD, then any
//  5. tenants and tiers, tenants alone, tiers alone, neither
//  6. the order of definition. It only decides between routes with different headers, because [Load] rejects two
//     routes that no request could tell apart.
//
// Routes of the Gateway API follow its precedence: after host and path come the method, the number of headers and the
// number of parameters of the query. Of two equal routes, the older applies.
//
// route_order.go defines these criteria for the router, the importers and the checks of this package. The router and
// the checks each search a tree in that order, the router for one request and the checks for sets of requests.
// TestChecksAgreeWithTheRouter compares both with a scan.
//
// # Invariants
//
//  1. [Load] returns a document exactly when no problem is an error. Such a document is
//     complete: every default is filled in, and whatever its names refer to exists.
//  2. All problems are reported at once, each with the position of the wrong value and a description of the valid
//     values. One cause gives one problem.
//  3. No input causes a panic, and memory is bounded: size, nesting and the expansion of
//     aliases are limited.
//  4. A [Secret] is never printed. Neither problems nor excerpts quote a secret or anything
//     that came from the environment.
//  5. Variables are expanded in values, after the YAML was parsed. So a variable can change
//     one value, or the items of one list of plain values, and never the structure.
//
// # Concurrency
//
// A [Document] is pure data. Nothing changes it after Load has returned it, so any number of goroutines may
// read it.
//
// # What it does not do
//
// It opens only the file that it is given and the files that it refers to by include or ${file:…}. It opens no network
// connection. A missing certificate or an unreachable issuer is found by the package that needs it, which reports the
// position by [Document.Pos]. conf applies nothing and watches nothing.
//
// # Sources
//
// YAML 1.2.2 §10.3 for the core schema, YAML 1.1 for merge keys; JSON Schema
// 2020-12; RFC 9110 §5 for header fields, RFC 6454 for origins, RFC 7518 §3.1
// and RFC 8037 for signature algorithms.
package conf

// Package jsonedit sets, renames and removes members of a JSON text. All other bytes of the text stay as they are:
// the order of members, the digits of numbers, white space, and what only some programs write, such as NaN.
//
//	customer.id      the member id of the member customer
//	items.*.price    the member price of each element of a list, or of each member of an object
//	a\.b             a name with a dot
//
// # Invariants
//
//  1. After a change, every reader of the text sees it. So names match in any case, as Go and .NET read them, in any
//     spelling of their characters, and all of several equal names are changed.
//  2. The time is linear in the length of the text, and nesting in the text costs no stack.
//  3. The result is JSON if the text was. A text that is not JSON is rejected where a change applies; elsewhere
//     it is copied.
//
// Sources: RFC 8259.
package jsonedit

// Package jsonedit sets, renames and removes members of a JSON text. All other bytes of the text stay as they are:
// the order of members, the digits of numbers, white space, and what only some programs write, such as NaN.
//
//	customer.id      the member id of the member customer
//	items.*.price    the member price of each element of a list, or of each member of an object
//	a\.b             a name with a dot
//
// # Invariants
//
//  1. Every JSON parser sees a change. So names match case-insensitively, as in Go and .NET, and however their
//     characters are escaped. If an object has duplicate names, all of them are changed.
//  2. The time is linear in the length of the text, and nesting in the text costs no stack.
//  3. The result is JSON if the text was. The syntax of objects and lists on the path of a change is checked. Other
//     values are copied, and are rejected only if their end is in doubt, as with a comment or an unclosed string.
//
// Sources: RFC 8259.
package jsonedit

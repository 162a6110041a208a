// Package logapi searches, counts and follows the logs of all nodes, and starts and stops captures of payloads. Other
// groups read the logs through [SearchNodes] and [CountNodes].
//
// Nodes of different versions exchange [Query] and [Slice], so their fields may be added, but never removed or changed.
// The payload log needs the role operator.
package logapi

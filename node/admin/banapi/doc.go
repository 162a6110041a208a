// Package banapi serves bans, their exceptions (allowances in the API), previews of bans, and the detector's suspects.
//
// Bans work without the database. A change is on this node's disk before the caller gets a success. An exception is
// written before its ban, so that the ban never applies to it.
package banapi

// Package filewatch reports when one of some files has been saved: written and closed, or replaced by another one.
// Changes of other files in their folders are not reported.
package filewatch

// Paths returns the files to watch, and the folders in which it may find further files later. A watcher calls it
// whenever a name in one of the folders of these files has changed, from its own goroutine.
type Paths func() (files, folders []string)

// State is the state of the files at one moment.
type State struct {
	Writing bool   // a process has begun to write and has not closed a file
	Changes uint64 // grows with every write, and whenever a path leads to another file
}

// Package race lets a test or a package leave the race detector out. The detector drops pooled objects at random and
// allocates memory itself, so tests cannot check allocations with it. It also makes computation about ten times slower.
//
// Each function leaves a mark in the output of a run with the detector. make test-all passes that output to
// test/tools/norace, and runs what is marked again without the detector.
package race

// Package race tells tests whether the race detector is on. The detector drops pooled objects at random and allocates
// memory itself, so tests cannot check allocations with it. It also makes computation about ten times slower.
package race

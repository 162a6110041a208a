//go:build integration && !drills

package test

// availabilityDrills are the ones that are short enough for make test-all.
var availabilityDrills = []availabilityDrill{{"two nodes are replaced by new names", 2, false, replaceAll}}

package kube

import (
	"os"
	"runtime/debug"
)

// Go lets the garbage grow as large as the live heap. Thousands of routes are most of that heap and make no garbage, so
// they would count twice.
const (
	manyRoutes          = 2000 // need about as much memory as the rest of a gateway
	manyRoutesGCPercent = 50
)

// tuneCollector sets the pace of the garbage collector for a number of routes, unless the operator has set GOGC.
func (c *Controller) tuneCollector(routes int) {
	if routes >= manyRoutes && !c.hasManyRoutes && os.Getenv("GOGC") == "" {
		c.hasManyRoutes = true
		debug.SetGCPercent(manyRoutesGCPercent)
	}
}

// saveAndTidy saves the objects. After a translation of many routes, it gives back the memory of the result before,
// which a quiet process would keep for minutes.
func (c *Controller) saveAndTidy() {
	wasTranslated := c.state.outdated
	c.save()
	if wasTranslated && c.hasManyRoutes {
		debug.FreeOSMemory()
	}
}

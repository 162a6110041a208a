package hugepages

import "context"

// Run returns at once, because macOS has no transparent huge pages.
func Run(context.Context, func() bool) {}

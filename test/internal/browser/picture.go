package browser

import (
	"testing"
)

// Picture saves what the page shows. It does so only in the build for screenshots.
var Picture = func(*testing.T, *Page, string) {}

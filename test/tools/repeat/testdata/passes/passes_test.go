package passes

import "testing"

func TestPasses(*testing.T) {}

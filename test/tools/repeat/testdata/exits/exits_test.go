package exits

import (
	"os"
	"testing"
)

func TestMain(*testing.M) { os.Exit(1) }

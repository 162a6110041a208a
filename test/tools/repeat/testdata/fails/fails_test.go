package fails

import "testing"

func TestFails(t *testing.T) { t.Error("--- FAIL: TestThatIsOnlyQuoted (0.00s)") }

func TestPasses(*testing.T) {}

func TestASubtestFails(t *testing.T) { t.Run("one", (*testing.T).Fail) }

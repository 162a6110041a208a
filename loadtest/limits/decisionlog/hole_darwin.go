package decisionlog

import "os"

// punchHole keeps the disk space. The long runs that must free it need Linux.
func punchHole(*os.File, int64, int64) error { return nil }

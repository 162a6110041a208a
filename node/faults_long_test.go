//go:build drills && !race && linux

package node

func init() {
	upgradeStride = 1
	*generatedEdits = 20000
}

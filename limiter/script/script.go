// Package script has the Lua scripts that run in Redis: core.Table.Serve for a batch of keys (take), the content of
// tables (inspect), and the register of terms and incarnations (beat, claim, probe), and shared numbers (highest). They
// use the server's clock, and the keys of one call are in one slot.
package script

import _ "embed"

// The scripts. The comment at the head of each describes its arguments and its reply. The register's field
// format is the format of the keys. Without it they have format 1, the only one so far. The scripts answer a
// newer format with an error, and change nothing. The register, which all versions share, calls a term's ID epoch.
var (
	//go:embed take.lua
	Take string
	//go:embed beat.lua
	Beat string
	//go:embed claim.lua
	Claim string
	//go:embed probe.lua
	Probe string
	//go:embed inspect.lua
	Inspect string
	//go:embed highest.lua
	Highest string
)

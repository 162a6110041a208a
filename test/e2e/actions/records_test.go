package actions

var recordOthers = map[string][]string{
	"frame/frame.tsx": {"signs out of this browser"},
	"frame/range.tsx": {"sets the time range in the address"},
}

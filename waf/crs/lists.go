package crs

import (
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
)

// List is a file of phrases or addresses that one of the operator's rules names.
type List struct {
	text        string
	ofAddresses bool
}

// ListCount says how much of a list the engine can use.
type ListCount struct {
	Entries  int
	BadLines int // with something that is no address, which the engine drops without an error
	FirstBad int // the number of the first such line
}

// Count reads the list as the engine does.
func (l List) Count() (c ListCount) {
	number := 0
	for line := range strings.Lines(l.text) {
		number++
		line = strings.TrimSpace(line)
		switch {
		case line == "" || line[0] == '#':
		case l.ofAddresses:
			c.addAddresses(line, number)
		default:
			c.Entries++
		}
	}
	return c
}

func (c *ListCount) addAddresses(line string, number int) {
	bad := false
	for item := range strings.SplitSeq(line, ",") {
		item = strings.TrimSpace(item)
		_, _, err := net.ParseCIDR(item)
		if err == nil || net.ParseIP(item) != nil {
			c.Entries++
		} else if item != "" {
			bad = true
		}
	}
	if !bad {
		return
	}
	if c.BadLines == 0 {
		c.FirstBad = number
	}
	c.BadLines++
}

// listWarnings returns a warning for each IP list with lines that are no address.
func (p Profile) listWarnings() (warnings []Warning) {
	lists := readFiles(p.Rules, p.Files, p.Files).Lists
	for _, name := range slices.Sorted(maps.Keys(lists)) {
		c := lists[name].Count()
		if c.BadLines == 0 || len(warnings) == maxWarnings {
			continue
		}
		message := fmt.Sprintf("%s:%d: this is no IP address or network, so it is ignored", name, c.FirstBad)
		if c.BadLines > 1 {
			message += fmt.Sprintf(" (the first of %d such lines)", c.BadLines)
		}
		warnings = append(warnings, Warning{message, "write each address and each comment on its own line"})
	}
	return warnings
}

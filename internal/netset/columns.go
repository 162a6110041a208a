package netset

import (
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"sluice/internal/timetext"
)

// This file finds the columns that must not be dropped: without them, a row would stand for other addresses, or would
// be in force although it is not.

// actionWords has the action that a word stands for.
var actionWords = map[string]string{
	"allow": "allow", "allowed": "allow", "permit": "allow", "accept": "allow", "whitelist": "allow",
	"allowlist": "allow", "deny": "deny", "denied": "deny", "block": "deny", "blocked": "deny", "drop": "deny",
	"reject": "deny", "blacklist": "deny", "blocklist": "deny", "denylist": "deny",
}

// contradicts reports whether a word is another action than that of the list.
func contradicts(word, action string) bool {
	other := actionWords[strings.ToLower(word)]
	return action != "" && other != "" && other != action
}

func actionError(text string) *LineError {
	return &LineError{Text: text, Why: "has another action than this list; put it into a list of its own"}
}

// isMask reports whether a word is a netmask, or the inverse one of Cisco's lists.
func isMask(word string) bool {
	a, err := netip.ParseAddr(word)
	if err != nil || !a.Is4() || word == "255.255.255.255" || word == "0.0.0.0" {
		return false
	}
	return a.As4()[0] == 255 || a.As4()[0] == 0
}

func maskError(word string) *LineError {
	return &LineError{Text: word, Why: "is a mask; write it behind a slash, as in 192.0.2.0/255.255.255.0"}
}

func isNumber(word string) bool { return word != "" && strings.Trim(word, "0123456789") == "" }

// checkFurtherWords returns an error if what follows the networks in a line without a header may change their meaning.
func checkFurtherWords(words []string, action string) *LineError {
	if i := slices.IndexFunc(words, isMask); i >= 0 {
		return maskError(words[i])
	}
	if len(words) > 1 && strings.EqualFold(words[0], "to") && looksLikeAddress(words[1]) {
		return &LineError{Text: "to " + words[1], Why: "ends a range; write it as 192.0.2.1-192.0.2.9"}
	}
	if contradicts(words[0], action) {
		return actionError(words[0])
	}
	return nil
}

// The titles of columns, in lower case.
var (
	endTitle    = regexp.MustCompile(`(^|[ _-])(end|to|last|stop)([ _-]|ip|$)`)
	sizeTitle   = regexp.MustCompile(`^(size|hosts|(num|number[ _-]of|total)[ _-]?(addresses|ips|hosts))$`)
	onTitle     = regexp.MustCompile(`^(is[ _-]?)?(enabled?|active)$`)
	offTitle    = regexp.MustCompile(`^(is[ _-]?)?(disabled?|inactive|deleted|removed|exclud\w+|except\w*|negat\w+)$`)
	statusTitle = regexp.MustCompile(`^(status|state)$`)
	expiryTitle = regexp.MustCompile(`expir|until|valid[ _-]?to`)
	countTitle  = regexp.MustCompile(`count|hits|score|port|attempts|attacks|asn|confidence|^id$`)

	yes   = regexp.MustCompile(`(?i)^(1|t|true|y|yes|on|x)$`)
	no    = regexp.MustCompile(`(?i)^(0|f|false|n|no|off)$`)
	ended = regexp.MustCompile(`(?i)^(disabled|inactive|expired|deleted|removed|revoked)$`)
)

// furtherColumn is a column of a table that is not read, with what its title says about it.
type furtherColumn struct {
	index                              int
	end, size, on, off, status, expiry bool
	lengths                            *prefixLengths // nil: it has counts
}

func newFurtherColumn(index int, title string) furtherColumn {
	c := furtherColumn{
		index: index, end: endTitle.MatchString(title), size: sizeTitle.MatchString(title),
		on: onTitle.MatchString(title), off: offTitle.MatchString(title), status: statusTitle.MatchString(title),
		expiry: expiryTitle.MatchString(title),
	}
	if !countTitle.MatchString(title) {
		c.lengths = new(prefixLengths)
	}
	return c
}

// check returns an error if a cell may change the meaning of its row. single says that the row has one address.
func (c *furtherColumn) check(cell, action string, single bool) *LineError {
	switchedOff := (c.on && no.MatchString(cell)) || (c.off && yes.MatchString(cell))
	switch {
	case contradicts(cell, action):
		return actionError(cell)
	case switchedOff, (c.status || c.on) && ended.MatchString(cell), c.expiry && isPast(cell):
		return &LineError{Text: cell, Why: "says that this row is not in force; remove the row, or the column"}
	case !single:
		return nil
	case isMask(cell), strings.HasPrefix(cell, "/") && isNumber(cell[1:]):
		return &LineError{Text: cell, Why: "is a mask; call its column netmask, or write it behind the address"}
	case c.end && looksLikeAddress(cell):
		return &LineError{Text: cell, Why: "may end a range; call the columns start and end, or remove this one"}
	case c.size && isNumber(cell) && cell != "1":
		return &LineError{Text: cell, Why: "may be the size of a network; write the network, such as 192.0.2.0/24"}
	}
	return nil
}

func isPast(cell string) bool {
	at, err := timetext.Parse(cell)
	return err == nil && at.Before(time.Now())
}

// prefixLengths tells a column of prefix lengths from one of counts. An address is seldom the first one of a network
// whose prefix length is its count.
type prefixLengths struct {
	fit, others int
	tooLarge    bool
	first       LineError
}

// note takes the networks of a row, and its cell in the column.
func (p *prefixLengths) note(networks []netip.Prefix, cell string, line int) {
	if len(networks) != 1 || !networks[0].IsSingleIP() || !isNumber(cell) {
		return
	}
	a := networks[0].Addr()
	bits, _ := strconv.Atoi(cell) // the largest int if it is too long
	switch {
	case bits > a.BitLen():
		p.tooLarge = true
	case bits == a.BitLen():
	case netip.PrefixFrom(a, bits).Masked().Addr() != a:
		p.others++
	default:
		p.fit++
		if p.fit == 1 {
			p.first = LineError{Line: line, Text: cell, Why: "may be a prefix length; write it behind a slash, " +
				"or add a header such as ip,prefix_length or ip,count"}
		}
	}
}

// err returns an error if the column seems to have prefix lengths.
func (p *prefixLengths) err() *LineError {
	if p == nil || p.tooLarge || p.fit == 0 || p.fit < p.others {
		return nil
	}
	return &p.first
}

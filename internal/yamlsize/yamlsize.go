// Package yamlsize tells how large the tree of a YAML or JSON text can be, before it is parsed. A node takes about 170
// bytes, and needs only one or two in the text.
package yamlsize

// Nodes returns a number that the nodes and comments of text do not exceed, apart from its root. It counts the signs
// that can begin a node, also where they are plain text. Without those, it is at most twice the real number.
func Nodes(text []byte) int {
	n := 0
	before := byte(' ')
	for i, c := range text {
		after := byte(' ')
		if i+1 < len(text) {
			after = text[i+1]
		}
		switch c {
		case ',', '[', '{', '?': // in braces, a key alone has a value, too
			n += 2
		case ':':
			if !isAlphanumeric(before) || !continuesWord(after) {
				n += 2
			}
		case '-':
			if after <= ' ' || after >= 0x80 { // some line breaks are not ASCII
				n++
			}
		case '#':
			if before != '#' {
				n++
			}
		}
		before = c
	}
	return n
}

func isAlphanumeric(c byte) bool {
	lower := c | 0x20
	return ('a' <= lower && lower <= 'z') || ('0' <= c && c <= '9')
}

// continuesWord reports whether a colon before c is a part of a word, as in addresses and URLs.
func continuesWord(c byte) bool { return isAlphanumeric(c) || c == '/' || c == ':' }

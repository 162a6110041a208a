package redact

import "slices"

// number is a sequence of digits in groups, as in cards, phone numbers and ids.
type number struct {
	digits [24]byte // 0 to 9
	n      int
	sizes  [13]int  // of each group
	ends   [13]int  // end of each group in the text
	seps   [13]byte // separator before each group; a parenthesis with a blank counts as one
	groups int
}

// parse reads the digits and groups from src[i] on, which is a digit, + or (.
func (n *number) parse(src []byte, i int) {
	if src[i] == '+' {
		i++
	}
	sep := byte(0)
	for n.groups < len(n.sizes) && n.n < len(n.digits) {
		if i < len(src) && src[i] == '(' {
			sep = '('
			i++
		}
		start := n.n
		for ; is(src, i, cDigit) && n.n < len(n.digits); i++ {
			n.digits[n.n] = src[i] - '0'
			n.n++
		}
		if n.n == start || is(src, i, cDigit) { // no digits, or more than any number has
			n.n = start
			return
		}
		g := n.groups
		n.sizes[g] = n.n - start
		n.ends[g] = i
		n.seps[g] = sep
		n.groups++
		if i+1 >= len(src) {
			return
		}
		switch c, wide := src[i], wideBlank(src[i:]); {
		case wide > 0 && is(src, i+wide, cDigit):
			sep, i = ' ', i+wide
		case c == ')' && (src[i+1] == ' ' || src[i+1] == '-') && is(src, i+2, cDigit):
			sep, i = ')', i+2
		case c == ' ' && src[i+1] == '(' && is(src, i+2, cDigit):
			sep, i = '(', i+1
		case (c == ' ' || c == '-' || c == '.' || c == '/' || c == '+' || c == ')') && is(src, i+1, cDigit):
			sep, i = c, i+1
		default:
			return
		}
	}
}

// wideBlank returns the length of the non-ASCII blank at the beginning of src, or 0. Typeset text may have
// no-break, thin and zero-width blanks between digits.
func wideBlank(src []byte) int {
	switch {
	case len(src) > 1 && src[0] == 0xc2 && src[1] == 0xa0:
		return 2
	case len(src) > 2 && src[0] == 0xe2 && src[1] == 0x80 && (src[2] <= 0x8b || src[2] == 0xaf):
		return 3
	}
	return 0
}

// cardWithin finds a card number within a word that has other characters, such as card_4111111111111111.
func cardWithin(src []byte, i, word int) match {
	var d [19]byte
	for from, end := i, 0; from < word; from = end + 1 {
		for end = from; is(src, end, cDigit); end++ {
			if end-from < len(d) {
				d[end-from] = src[end] - '0'
			}
		}
		if n := end - from; n <= len(d) && isCard(d[:n]) {
			return match{kind: Card, from: from, end: end}
		}
	}
	return match{}
}

// uniform reports whether the first g groups have the same separator.
func (n *number) uniform(g int) (sep byte, ok bool) {
	for i := 1; i < g; i++ {
		if i > 1 && n.seps[i] != sep {
			return 0, false
		}
		sep = n.seps[i]
	}
	return sep, true
}

// shape reports whether the first groups have these numbers of digits.
func (n *number) shape(sizes ...int) bool {
	return len(sizes) <= n.groups && slices.Equal(n.sizes[:len(sizes)], sizes)
}

// number finds a card, phone number, id or IP address that begins at src[i], which is a digit, + or (.
func (r *Redactor) number(src []byte, i int, on kinds) match {
	if i > 0 && (is(src, i-1, cAlnum) || src[i-1] == '_') {
		return match{}
	}
	isVersion := i > 1 && src[i-1] == '/' && is(src, i-2, cLetter) // as in Chrome/120.0.0.0
	var d number
	d.parse(src, i)
	total := d.n
	for g := d.groups; g > 0; g-- {
		end, follows := d.ends[g-1], byte(0)
		if end < len(src) {
			follows = src[end]
		}
		switch k, ok := d.kind(g, d.digits[:total], src[i], follows, on); {
		case !ok, k == IP && isVersion:
		case class[follows]&cAlnum == 0 && follows != '_' && follows != '@':
			return match{kind: k, from: i, end: end}
		case k == ID && (follows == 'X' || follows == 'x'):
			return match{kind: k, from: i, end: end + 1}
		}
		total -= d.sizes[g-1]
	}
	return match{}
}

// kind returns the kind of the first g groups.
func (n *number) kind(g int, digits []byte, first, follows byte, on kinds) (Kind, bool) {
	count := len(digits)
	sep, same := n.uniform(g)
	if count < 4 {
		return 0, false
	}
	international := first == '+'
	findsPhone := on.has(Phone) || (on.has(intl) && international)
	switch {
	case on.has(Card) && !international && n.isGroupedAsCard(g, first, sep, same) && isCard(digits):
		return Card, true
	case on.has(IP) && !international && g == 4 && sep == '.' && same && n.isIPv4() && !n.continuesWith(g, '.'):
		return IP, true
	case on.has(ID) && !international && first != '(' && n.isID(g, digits, sep, same, follows):
		return ID, true
	case findsPhone && n.isPhone(g, count, first, sep, same):
		return Phone, true
	}
	return 0, false
}

// isGroupedAsCard reports whether the first g groups are written as card numbers are: in one piece, in groups of four,
// or as 4-6-5.
func (n *number) isGroupedAsCard(g int, first, sep byte, same bool) bool {
	switch {
	case g == 1 && first != '(':
		return true
	case n.shape(4, 6):
		return same && (sep == ' ' || sep == '-')
	}
	return same && n.shape(4, 4, 4)
}

// continuesWith reports whether another group follows the first g, after this separator.
func (n *number) continuesWith(g int, sep byte) bool { return g < n.groups && n.seps[g] == sep }

func (n *number) isIPv4() bool {
	at := 0
	for _, size := range n.sizes[:4] {
		if size > 3 || numberOf(n.digits[at:at+size]) > 255 {
			return false
		}
		at += size
	}
	return true
}

// isID recognises national ids by their check digits or their form.
func (n *number) isID(g int, digits []byte, sep byte, same bool, follows byte) bool {
	exactly := func(sizes ...int) bool { return g == len(sizes) && n.shape(sizes...) }
	switch {
	case g == 1:
		return isPESEL(digits) || isSteuerID(digits) || isNIR(digits) || isAHV(digits) || isChineseID(digits, follows)
	case exactly(3, 2, 4):
		return same && sep == '-' && isSSN(digits)
	case exactly(3, 3, 3, 2):
		return isCPF(digits)
	case exactly(3, 4, 4, 2):
		return isAHV(digits)
	case exactly(4, 4, 4):
		return same && sep == ' ' && digits[0] > 1 && verhoeff(digits)
	case exactly(3, 3, 3):
		return same && (sep == ' ' || sep == '-') && digits[0] != 0 && digits[0] != 8 && luhn(digits)
	case exactly(2, 2, 2, 3, 2):
		return n.seps[1] == '.' && isBelgian(digits)
	case exactly(2, 3, 3, 3): // Germany's tax id in groups
		return same && sep == ' ' && isSteuerID(digits)
	case exactly(1, 2, 2, 2, 3, 3, 2):
		return same && sep == ' ' && isNIR(digits)
	case exactly(6, 4), exactly(8, 4):
		last := digits[len(digits)-10:]
		swedish := (sep == '-' || sep == '+') && isSwedish(last)
		danish := sep == '-' && n.sizes[0] == 6 && isDanish(last)
		return swedish || danish
	}
	return false
}

// isChineseID reports whether the digits are China's resident id, whose check digit may be an X that follows them.
func isChineseID(digits []byte, follows byte) bool {
	if len(digits) == 18 {
		return isChinese(digits[:17], digits[17]+'0')
	}
	return (follows == 'X' || follows == 'x') && isChinese(digits, 'X')
}

// isPhone recognises international numbers (E.164), and national ones by their grouping. Ten digits without
// separators are not enough, as they may be an order number.
func (n *number) isPhone(g, count int, first, sep byte, same bool) bool {
	switch {
	case first == '+':
		return count >= 8 && count <= 15
	case first == '(':
		return count >= 9 && count <= 12 && g >= 2
	case n.seps[1] == '(' && g >= 3:
		return count >= 9 && count <= 15
	case g == 3 && n.shape(3, 3, 4):
		return same && (sep == '-' || sep == '.')
	case g == 4 && n.shape(1, 3, 3, 4):
		return n.digits[0] == 1 && same && sep != '/'
	case n.digits[0] == 0 && n.digits[1] == 0 && g >= 2: // 0049 30 …
		return count >= 11 && count <= 16 && sep != '.'
	case n.digits[0] == 0 && g >= 2 && n.sizes[0] >= 2 && n.sizes[0] <= 5:
		return count >= 9 && count <= 12 && n.seps[1] != '.' && !n.shape(2, 2, 4)
	}
	return false
}
